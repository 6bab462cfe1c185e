name: the operator may bring a group in ERROR offline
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
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
