name: a failover takes the next node with room
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
      weight: 6
    - name: b_rg
      nodes: [node2]
      weight: 6
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE}
  - do: crash node1
    expect:
      a_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      b_rg: {node2: ONLINE}
