name: a group does not fall back while it could not start again
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  resource_groups:
    - {name: db, nodes: [node1, node2], fallback: NFB}
    - {name: app, nodes: [node1, node2]}
  dependencies:
    - {start: app, after: db}
steps:
  - do: online cluster
  - do: crash node1
  - do: offline db
  - do: join node1
    expect: {app: {node2: ONLINE}}
  - do: online db
    expect: {app: {node1: ONLINE}}
