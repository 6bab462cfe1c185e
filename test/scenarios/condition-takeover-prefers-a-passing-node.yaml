name: a takeover skips a node that fails
cluster:
  name: demo
  nodes: [node1, node2, node3]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2, node3], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
  - do: condition-fails proxy node2
  - do: crash node1
    expect:
      web: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
