name: no node outside the list takes a group
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
