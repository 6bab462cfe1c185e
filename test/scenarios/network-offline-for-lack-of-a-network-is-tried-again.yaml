name: a group that is OFFLINE for lack of a network starts when it returns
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
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: network-up net1 node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
