name: a group that is tried again displaces no group of a lower tier
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: high_rg
      nodes: [node1]
    - name: low_rg
      nodes: [node2, node1]
      fallback: NFB
  dependencies:
    - different_nodes: {high: [high_rg], low: [low_rg]}
steps:
  - do: acquire-fails high_rg node1
  - do: online cluster
    expect:
      high_rg: {node1: ERROR}
      low_rg: {node2: ONLINE}
  - do: crash node2
    expect:
      high_rg: {node1: ERROR}
      low_rg: {node1: ONLINE}
  - do: wait 1h
    expect:
      high_rg: {node1: ERROR}
      low_rg: {node1: ONLINE}
  - do: acquire-works high_rg node1
  - do: join node2
    expect:
      low_rg: {node1: ONLINE}
  - do: move low_rg node2
    expect:
      high_rg: {node1: ONLINE}
      low_rg: {node2: ONLINE}
