name: a failover that nobody can take ends in ERROR on the last node tried
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: acquire-fails app_rg node2
  - do: acquire-fails app_rg node3
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ERROR}
