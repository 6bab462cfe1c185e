name: a lost network moves a group only if another node can take it now
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1]
      network: net1
steps:
  - do: online cluster
  - do: network-down net1 node1
    expect:
      app_rg: {node1: ONLINE}
