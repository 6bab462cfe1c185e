name: if no node takes all, the most important runs and the failing one is in ERROR
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      fallback: NFB
      priority: 5
    - name: b_rg
      nodes: [node1, node2]
      fallback: NFB
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: acquire-fails b_rg node1
  - do: acquire-fails b_rg node2
  - do: online cluster
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ERROR}
