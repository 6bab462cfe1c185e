name: a child whose node has gone to its parent restarts on a free one
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: db, nodes: [node2, node1, node3], fallback: NFB}
    - {name: app, nodes: [node2, node1, node3], startup: OFAN, fallback: NFB}
  dependencies:
    - {apart_if_possible: [db, app]}
    - {parent: db, child: app}
steps:
  - do: online cluster
  - do: crash node2
    expect: {db: {node1: ONLINE}, app: {node3: ONLINE}}
