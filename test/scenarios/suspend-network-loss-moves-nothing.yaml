name: a lost network does not move a suspended group
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      network: net1
steps:
  - do: online cluster
  - do: suspend app_rg
  - do: network-down net1 node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
