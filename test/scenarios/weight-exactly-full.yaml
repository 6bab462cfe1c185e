name: a node may be filled exactly
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      weight: 4
    - name: b_rg
      nodes: [node1, node2]
      weight: 6
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
