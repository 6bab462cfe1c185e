name: the operator cannot start the source without its target
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: cache_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2, node1]
  dependencies:
    - {start: app_rg, after: cache_rg}
steps:
  - do: online node2
  - do: online app_rg
    refused: true
    expect:
      app_rg: {node2: OFFLINE, node1: OFFLINE}
  - do: online app_rg node2
    refused: true
    expect:
      app_rg: {node2: OFFLINE, node1: OFFLINE}
