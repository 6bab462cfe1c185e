name: a node dies and comes back
cluster:
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: db_rg, nodes: [node1, node2]}
    - {name: app_rg, nodes: [node1, node3], fallback: FBHPN}
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      db_rg: {node2: ONLINE}
      app_rg: {node3: ONLINE}
  - do: join node1
    expect:
      db_rg: {node2: ONLINE}
      app_rg: {node1: ONLINE}
  - do: offline db_rg
    refused: true
