name: anything but clear is refused on an unmanaged group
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
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg
    refused: true
  - do: offline app_rg
    refused: true
  - do: clear app_rg
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
