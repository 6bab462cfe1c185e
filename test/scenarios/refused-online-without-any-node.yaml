name: online is refused when no node can take it
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online app_rg
    refused: true
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
