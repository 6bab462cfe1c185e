name: the placement ends when the cluster stops
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: move app_rg node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: offline cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
