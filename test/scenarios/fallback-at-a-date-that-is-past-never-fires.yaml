name: a timer for a date in the past never fires
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: once
  fallback_timers:
    - {name: once, repeats: never, year: 2025, month: 1, day_of_month: 5, hour: 12, minute: 0}
steps:
  - do: online cluster
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 500d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
