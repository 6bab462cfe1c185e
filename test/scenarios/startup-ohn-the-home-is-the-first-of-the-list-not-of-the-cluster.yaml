name: the home node is the first of the group list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node3, node2, node1]
steps:
  - do: online cluster
    expect:
      app_rg: {node3: ONLINE, node2: OFFLINE, node1: OFFLINE}
