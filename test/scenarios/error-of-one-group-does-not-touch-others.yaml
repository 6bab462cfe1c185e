name: ERROR of one group leaves the others alone
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: b_rg
      nodes: [node1, node2]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
      b_rg: {node1: ONLINE, node2: OFFLINE}
