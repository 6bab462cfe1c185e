name: offline on a node where it does not run is so already
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: offline app_rg node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
