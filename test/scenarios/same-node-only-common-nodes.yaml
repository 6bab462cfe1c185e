name: candidates are the nodes common to all lists
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
      startup: OFAN
    - name: b_rg
      nodes: [node3, node2]
      startup: OFAN
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node3: OFFLINE, node2: ONLINE}
