name: ERROR ends with the operator moving it
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
  - do: acquire-works app_rg node1
  - do: move app_rg node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
