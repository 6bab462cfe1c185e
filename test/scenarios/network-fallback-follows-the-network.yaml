name: a returned network counts for fallback like a join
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
  - do: network-down net1 node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: network-up net1 node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
