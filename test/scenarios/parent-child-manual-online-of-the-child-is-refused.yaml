name: the operator cannot bring a child online without its parent
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online node2
  - do: online app_rg
    refused: true
    expect:
      app_rg: {node2: OFFLINE}
  - do: online app_rg node2
    refused: true
    expect:
      app_rg: {node2: OFFLINE}
