name: a move is refused to a node that is not common
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node2]
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: move a_rg node3
    refused: true
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
