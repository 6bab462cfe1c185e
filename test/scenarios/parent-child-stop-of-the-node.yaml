name: "services stop: the child is released before the parent"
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
  - do: offline node1
    expect:
      db_rg: {node1: OFFLINE, node2: OFFLINE}
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node1: ONLINE, node2: OFFLINE}
