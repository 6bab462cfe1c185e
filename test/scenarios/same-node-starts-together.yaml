name: the groups of a same-node set start on one node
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
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
