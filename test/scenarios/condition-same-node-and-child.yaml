name: a set moves as a whole for the condition of one member, and a child restarts
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: db, nodes: [node1, node2], startup: OFAN, fallback: NFB}
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
    - {name: app, nodes: [node1, node2], startup: OFAN, fallback: NFB}
  dependencies:
    - {same_node: [db, web]}
    - {parent: db, child: app}
steps:
  - do: online cluster
    expect:
      db: {node1: ONLINE, node2: OFFLINE}
      web: {node1: ONLINE, node2: OFFLINE}
      app: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      db: {node1: OFFLINE, node2: ONLINE}
      web: {node1: OFFLINE, node2: ONLINE}
      app: {node1: ONLINE, node2: OFFLINE}
