name: online on a node makes it the first priority
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: wait 10d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
