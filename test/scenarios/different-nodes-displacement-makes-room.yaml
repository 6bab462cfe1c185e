name: what a displaced group weighs is free for the one that displaces it
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
      fallback: NFB
      weight: 6
    - name: q_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback: NFB
      weight: 6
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
