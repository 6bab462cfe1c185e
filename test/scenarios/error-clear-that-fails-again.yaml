name: a clear that does not help ends in ERROR again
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
  - do: clear app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
