name: running groups are not moved for the sake of weight
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: a_rg
      nodes: [node2]
      weight: 6
      priority: 9
    - name: b_rg
      nodes: [node1, node2]
      fallback: NFB
      weight: 6
steps:
  - do: online node1
    expect:
      b_rg: {node1: ONLINE, node2: OFFLINE}
  - do: online node2
    expect:
      a_rg: {node2: ONLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline a_rg
    expect:
      a_rg: {node2: OFFLINE}
  - do: crash node1
    expect:
      b_rg: {node1: OFFLINE, node2: ONLINE}
  - do: online a_rg
    refused: true
    expect:
      a_rg: {node2: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
