name: an address that requires a clone stops and starts with it
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: cached, group: cache, required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: offline cache
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
      cache: {node1: OFFLINE, node2: OFFLINE}
  - do: online cache
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      cache: {node1: ONLINE, node2: ONLINE}
