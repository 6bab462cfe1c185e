name: "services stop with move: child down, parent moves, child starts"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
  - do: offline node1 move
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node1: OFFLINE, node2: ONLINE}
