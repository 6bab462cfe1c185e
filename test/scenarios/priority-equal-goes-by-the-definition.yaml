name: equal priorities go by the order of the definition
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: b_rg
      nodes: [node1]
      weight: 6
    - name: a_rg
      nodes: [node1]
      weight: 6
steps:
  - do: online cluster
    expect:
      b_rg: {node1: ONLINE}
      a_rg: {node1: OFFLINE}
