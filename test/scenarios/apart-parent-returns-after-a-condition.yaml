name: a parent and its child that stay apart settle when a condition passes again
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: db, nodes: [node1, node2], startup: OFAN, conditions: [proxy]}
    - {name: app, nodes: [node1, node2], conditions: [proxy]}
  dependencies:
    - {parent: db, child: app}
    - {apart_if_possible: [db, app]}
steps:
  - do: online cluster
  - do: condition-fails proxy node1
    expect: {db: {node2: ONLINE}, app: {node2: ONLINE}}
  - do: condition-passes proxy node1
    expect: {db: {node1: ONLINE}, app: {node2: ONLINE}}
