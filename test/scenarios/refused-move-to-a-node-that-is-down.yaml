name: a node that is not up is refused
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: crash node2
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
