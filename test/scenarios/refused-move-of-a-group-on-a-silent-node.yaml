name: a group on a silent node cannot be moved
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: lose node1
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg
    refused: true
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
  - do: offline app_rg
    refused: true
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
