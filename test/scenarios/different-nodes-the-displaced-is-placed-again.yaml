name: a displaced group is placed again as soon as a node is free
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
      p_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node1
    expect:
      p_rg: {node1: OFFLINE, node2: ONLINE}
      q_rg: {node1: ONLINE, node2: OFFLINE}
