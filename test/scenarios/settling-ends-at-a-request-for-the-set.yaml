name: a request for any member of a same-node set ends the settling time of the set
cluster:
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: db, nodes: [node1, node2, node3], startup: OFAN, fallback: NFB}
    - {name: app, nodes: [node1, node2, node3], startup: OFAN, fallback: NFB}
  dependencies: [{same_node: [db, app]}]
  settings:
    settling_time: 30s
steps:
  - do: online node3
    expect:
      db: {node3: OFFLINE}
      app: {node3: OFFLINE}
  - do: online app
    expect:
      db: {node3: ONLINE}
      app: {node3: ONLINE}
