name: a parent and its more important child swap nodes once
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  resource_groups:
    - {name: db, nodes: [node2, node1], startup: OFAN}
    - {name: app, nodes: [node1, node2]}
  dependencies:
    - {different_nodes: {high: [app], low: [db]}}
    - {parent: db, child: app}
steps:
  - do: online cluster
  - do: crash node2
  - do: join node2
    expect: {db: {node2: ONLINE}, app: {node1: ONLINE}}
