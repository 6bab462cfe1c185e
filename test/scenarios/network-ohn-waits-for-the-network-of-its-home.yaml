name: OHN waits for its home node to have the network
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
  - do: network-down net1 node1
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: network-up net1 node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
