name: the operator takes a group offline and brings it back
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
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
