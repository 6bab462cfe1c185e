name: a displaced group goes to another node of its list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: NFB
    - name: q_rg
      nodes: [node2, node3]
      startup: OHN
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [p_rg], low: [q_rg]}}
steps:
  - do: online cluster
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      q_rg: {node2: ONLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node2: OFFLINE, node3: ONLINE}
