name: of three groups on two nodes the lowest waits
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: NFB
    - name: m_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback: NFB
    - name: q_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], intermediate: [m_rg], low: [q_rg]}}
steps:
  - do: online cluster
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      m_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node1: OFFLINE, node2: OFFLINE}
