name: when not all can be placed the higher priority goes first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: low_rg
      nodes: [node1]
      weight: 6
      priority: 1
    - name: high_rg
      nodes: [node1]
      weight: 6
      priority: 5
steps:
  - do: online cluster
    expect:
      high_rg: {node1: ONLINE}
      low_rg: {node1: OFFLINE}
