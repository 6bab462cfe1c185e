name: a displaced group is OFFLINE due to fallover
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: NFB
    - name: q_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], low: [q_rg]}}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      q_rg: {node1: OFFLINE, node2: OFFLINE DUE TO FALLOVER}
