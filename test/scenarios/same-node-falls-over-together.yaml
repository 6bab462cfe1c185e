name: the set falls over together
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node2, node3]
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
