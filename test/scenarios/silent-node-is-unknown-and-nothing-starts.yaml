name: a group on a silent node is UNKNOWN, and nothing of it starts elsewhere
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: lose node1
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
  - do: wait 100d
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
