name: the move of a lower onto a higher is refused
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2, node3]
      fallback: NFB
    - name: q_rg
      nodes: [node1, node2, node3]
      startup: OFAN
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], low: [q_rg]}}
steps:
  - do: online cluster
  - do: move q_rg node1
    refused: true
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      q_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
