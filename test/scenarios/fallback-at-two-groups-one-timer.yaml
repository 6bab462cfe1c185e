name: two groups follow one timer
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: weekend
    - name: b_rg
      nodes: [node1, node2]
      fallback_at: weekend
    - name: c_rg
      nodes: [node1, node2]
  fallback_timers:
    - {name: weekend, repeats: weekly, day_of_week: 0, hour: 2, minute: 0}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
      c_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
      c_rg: {node1: ONLINE, node2: OFFLINE}
  - do: wait 6d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
      c_rg: {node1: ONLINE, node2: OFFLINE}
