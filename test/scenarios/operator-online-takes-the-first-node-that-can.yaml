name: online without a node takes the first node of the list that can take it, home or not
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: crash node1
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
