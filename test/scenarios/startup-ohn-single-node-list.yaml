name: OHN with one node
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node2: ONLINE}
  - do: crash node2
    expect:
      app_rg: {node2: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node2: ONLINE}
