name: when nobody can take it the last node tried shows ERROR, those before OFFLINE
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: acquire-fails app_rg node3
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ERROR}
