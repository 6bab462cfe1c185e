name: a member whose release failed pins the set
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
    - name: b_rg
      nodes: [node1, node2]
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: release-fails a_rg node1
  - do: move a_rg node2
    expect:
      a_rg: {node1: ERROR, node2: OFFLINE}
      b_rg: {}
  - do: release-works a_rg node1
  - do: clear a_rg
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
