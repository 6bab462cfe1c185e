name: a failure of a suspended application moves nothing until resume
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: suspend app_rg
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
