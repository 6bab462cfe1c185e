name: a displaced group does not return while the parent of the higher one restarts
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  resource_groups:
    - {name: db, nodes: [node1]}
    - {name: app, nodes: [node2, node1], startup: OFAN}
    - {name: test, nodes: [node1]}
  dependencies:
    - {parent: db, child: app}
    - {stop: test, after: db}
    - {different_nodes: {high: [app], low: [test]}}
steps:
  - do: online cluster
  - do: crash node2
    expect: {test: {node1: OFFLINE}, db: {node1: ONLINE}, app: {node1: ONLINE}}
