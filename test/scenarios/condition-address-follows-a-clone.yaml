name: an address leaves the node on which the group that it follows has failed
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: cached, group: cache}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      cache: {node1: ONLINE, node2: ONLINE}
  - do: fail cache node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
      cache: {node1: ERROR, node2: ONLINE}
  - do: wait 1m
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
      cache: {node1: ONLINE, node2: ONLINE}
  - do: offline cache node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      cache: {node1: ONLINE, node2: OFFLINE}
  - do: offline cache
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      cache: {node1: OFFLINE, node2: OFFLINE}
