name: an unmanaged group is not taken over, not even when its node dies, until the operator says so
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: offline node1 unmanage
  - do: crash node1
    expect:
      app_rg: {}
  - do: wait 10d
    expect:
      app_rg: {}
  - do: online app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
