name: no fallback to a node without room
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      startup: OFAN
      weight: 6
    - name: b_rg
      nodes: [node1]
      weight: 6
      priority: 5
steps:
  - do: online node2
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE}
  - do: online node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: ONLINE}
  - do: offline b_rg
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: OFFLINE}
