name: a group that found no room starts when there is some
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: a_rg
      nodes: [node1]
      weight: 6
    - name: b_rg
      nodes: [node1]
      weight: 6
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE}
      b_rg: {node1: OFFLINE}
  - do: offline a_rg
    expect:
      a_rg: {node1: OFFLINE}
      b_rg: {node1: ONLINE}
