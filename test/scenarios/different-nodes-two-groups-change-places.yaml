# Each group is at home where the other one is. A fallback displaces nobody, so neither could go alone: they change places at the timer.
name: two groups that may not share a node change places at one fallback time
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback_at: night
    - name: b_rg
      nodes: [node2, node1]
      startup: OFAN
      fallback_at: night
  dependencies:
    - {different_nodes: {intermediate: [a_rg, b_rg]}}
  fallback_timers:
    - {name: night, repeats: daily, hour: 2, minute: 0}
steps:
  - do: online node2
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
  - do: wait 2d
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 2d
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
