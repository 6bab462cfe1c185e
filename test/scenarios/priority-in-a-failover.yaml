name: when not all fit the higher priority is taken over
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: low_rg
      nodes: [node1, node2]
      weight: 6
      priority: -1
    - name: high_rg
      nodes: [node1, node2]
      weight: 6
      priority: 3
steps:
  - do: online node1
  - do: online node2
    expect:
      high_rg: {node1: ONLINE, node2: OFFLINE}
      low_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      high_rg: {node1: OFFLINE, node2: ONLINE}
      low_rg: {node1: OFFLINE, node2: OFFLINE}
