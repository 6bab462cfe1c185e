name: the address follows a rolling restart at once, and no node stays barred
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-passes proxy node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-fails proxy node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-passes proxy node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
