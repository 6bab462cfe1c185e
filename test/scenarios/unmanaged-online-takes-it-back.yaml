name: a start of services takes an unmanaged group back without moving it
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
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
