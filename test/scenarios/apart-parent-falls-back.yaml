name: a parent falls back although its child stays apart from it
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: db, nodes: [node1, node2]}
    - {name: app, nodes: [node3], fallback: NFB}
  dependencies:
    - {parent: db, child: app}
    - {apart_if_possible: [db, app]}
steps:
  - do: online cluster
  - do: crash node1
    expect: {db: {node2: ONLINE}, app: {node3: ONLINE}}
  - do: join node1
    expect: {db: {node1: ONLINE}, app: {node3: ONLINE}}
