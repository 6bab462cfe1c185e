name: UNMANAGED shows on the node where the group ran, OFFLINE elsewhere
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
