name: the loss of another network does not matter
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1, net2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      network: net1
steps:
  - do: online cluster
  - do: network-down net2 node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
