name: a higher tier displaces a lower one when no other node is left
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
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      q_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node1
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node1: OFFLINE, node2: OFFLINE}
