name: a network that is lost everywhere moves nothing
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
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: network-down net1 node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
