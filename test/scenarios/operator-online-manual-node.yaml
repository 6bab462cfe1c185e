name: the operator may bring a group online on a manually started node
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online node1 manual
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
