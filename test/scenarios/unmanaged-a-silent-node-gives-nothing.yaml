name: an unmanaged group on a silent node stays where it is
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
  - do: lose node1
  - do: online app_rg node2
    refused: true
  - do: prove node1
  - do: online app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
