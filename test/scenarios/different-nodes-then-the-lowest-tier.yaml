name: else the one where it displaces the lowest tier
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2, node3]
      fallback: NFB
    - name: m_rg
      nodes: [node2]
      fallback: NFB
    - name: q_rg
      nodes: [node3]
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], intermediate: [m_rg], low: [q_rg]}}
steps:
  - do: online cluster
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      m_rg: {node2: ONLINE}
      q_rg: {node3: ONLINE}
  - do: crash node1
    expect:
      p_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      m_rg: {node2: ONLINE}
      q_rg: {node3: OFFLINE}
