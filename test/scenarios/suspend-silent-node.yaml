name: a suspended group on a silent node is UNKNOWN too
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
  - do: lose node1
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
  - do: prove node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
