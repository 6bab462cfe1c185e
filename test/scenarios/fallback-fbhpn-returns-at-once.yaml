name: FBHPN returns as soon as a node of higher priority joins
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: FBHPN
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
