name: a failover skips nodes that have lost the network
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      network: net1
steps:
  - do: online cluster
  - do: network-down net1 node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
