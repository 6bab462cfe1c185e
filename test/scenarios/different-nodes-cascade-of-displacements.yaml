name: a displaced group may displace a lower one
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: NFB
    - name: m_rg
      nodes: [node2, node3]
      fallback: NFB
    - name: q_rg
      nodes: [node3]
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], intermediate: [m_rg], low: [q_rg]}}
steps:
  - do: online cluster
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      m_rg: {node2: ONLINE, node3: OFFLINE}
      q_rg: {node3: ONLINE}
  - do: crash node1
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      m_rg: {node2: OFFLINE, node3: ONLINE}
      q_rg: {node3: OFFLINE}
  - do: join node1
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      m_rg: {node2: OFFLINE, node3: ONLINE}
      q_rg: {node3: OFFLINE}
