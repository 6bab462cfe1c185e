name: OFAN is not started by a node outside its list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node2, node3]
      startup: OFAN
steps:
  - do: online node1
    expect:
      app_rg: {node2: OFFLINE, node3: OFFLINE}
  - do: online node3
    expect:
      app_rg: {node2: OFFLINE, node3: ONLINE}
