name: the crash of a silent node is proven at once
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
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
