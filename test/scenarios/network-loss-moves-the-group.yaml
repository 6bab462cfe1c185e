name: a lost network moves the group that has an address on it
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      network: net1
    - name: b_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: network-down net1 node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
