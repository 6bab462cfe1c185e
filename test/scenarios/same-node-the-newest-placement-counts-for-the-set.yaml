name: the newest move of a same-node set replaces older placements of its other groups
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
      fallback: NFB
    - name: b_rg
      nodes: [node1, node2, node3]
      fallback: NFB
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: move b_rg node3
    expect:
      a_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      b_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: move a_rg node2
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: unset-priority a_rg
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
