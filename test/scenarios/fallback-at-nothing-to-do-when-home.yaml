name: a timer that fires while the group is at home moves nothing
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: weekend
  fallback_timers:
    - {name: weekend, repeats: weekly, day_of_week: 0, hour: 2, minute: 0}
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: wait 30d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
