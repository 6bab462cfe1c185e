name: a node that is not in the list is refused
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: move app_rg node3
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: online app_rg node3
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline app_rg node3
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
