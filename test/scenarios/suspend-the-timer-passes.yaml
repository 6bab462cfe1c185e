name: a timer that fires during suspend has passed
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
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: suspend app_rg
  - do: wait 6d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 7d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
