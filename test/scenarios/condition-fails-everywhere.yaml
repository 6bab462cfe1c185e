name: a group starts, and is taken over, although its condition fails everywhere
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: condition-fails proxy node1 node2
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: move web node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
