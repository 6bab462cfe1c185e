name: a group in ERROR for another cause is not tried again by a network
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
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
  - do: acquire-works app_rg node2
  - do: network-down net1 node1
  - do: network-up net1 node1
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
