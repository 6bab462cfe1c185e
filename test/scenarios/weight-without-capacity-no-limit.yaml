name: no capacity is no limit
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      weight: 600
    - name: b_rg
      nodes: [node1, node2]
      weight: 600
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
