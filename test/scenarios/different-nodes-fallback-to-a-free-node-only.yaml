# When node1 is back the waiting q_rg and the fallback of p_rg both want it: p_rg is the more important, and q_rg takes what it leaves.
name: a fallback goes to a free node, and displaces nobody
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: FBHPN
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
  - do: offline node1 move
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      q_rg: {node1: OFFLINE, node2: ONLINE}
