name: a node without the network is refused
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
  - do: network-down net1 node2
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
