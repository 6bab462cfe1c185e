name: only the member that requires a condition stops, and the set moves when a node passes
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy], required: true}
  resource_groups:
    - {name: db, nodes: [node1, node2], startup: OFAN, fallback: NFB}
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
  dependencies:
    - {same_node: [db, web]}
steps:
  - do: online cluster
  - do: condition-fails proxy node1 node2
    expect:
      db: {node1: ONLINE, node2: OFFLINE}
      web: {node1: OFFLINE, node2: OFFLINE}
  - do: condition-passes proxy node2
    expect:
      db: {node1: OFFLINE, node2: ONLINE}
      web: {node1: OFFLINE, node2: ONLINE}
