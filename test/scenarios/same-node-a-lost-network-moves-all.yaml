name: a lost network of one moves all
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node2, node3]
      network: net1
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: network-down net1 node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: network-up net1 node1
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
