name: a manual start acquires nothing on that node account
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      startup: OFAN
steps:
  - do: online node1 manual
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
