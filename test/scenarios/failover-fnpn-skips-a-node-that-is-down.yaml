name: FNPN skips nodes that are down
assume_majority: true
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
