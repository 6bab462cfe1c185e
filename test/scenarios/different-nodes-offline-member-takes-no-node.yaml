name: a group that the operator took offline keeps no node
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
  - do: offline p_rg
    expect:
      p_rg: {node1: OFFLINE, node2: OFFLINE}
      q_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      q_rg: {node1: ONLINE, node2: OFFLINE}
