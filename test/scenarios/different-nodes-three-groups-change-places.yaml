# a_rg wants the node of c_rg, c_rg that of b_rg, and b_rg that of a_rg. They all go at the timer.
name: three groups that may not share a node change places in a ring
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: a_rg, nodes: [node1, node2, node3], startup: OFAN, fallback_at: night}
    - {name: b_rg, nodes: [node2, node3, node1], startup: OFAN, fallback_at: night}
    - {name: c_rg, nodes: [node3, node1, node2], startup: OFAN, fallback_at: night}
  dependencies:
    - {different_nodes: {intermediate: [a_rg, b_rg, c_rg]}}
  fallback_timers:
    - {name: night, repeats: daily, hour: 2, minute: 0}
steps:
  - do: online node2
    expect:
      a_rg: {node2: ONLINE}
  - do: online node3
    expect:
      b_rg: {node3: ONLINE}
  - do: online node1
    expect:
      c_rg: {node1: ONLINE}
  - do: wait 1d
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      c_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
