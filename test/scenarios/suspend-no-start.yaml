name: a group suspended while offline does not start
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: suspend app_rg
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
