# The first firing after 1 February 2026 is 31 March, 58 days later.
name: a monthly timer on the 31st fires in months that have one
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: last
  fallback_timers:
    - {name: last, repeats: monthly, day_of_month: 31, hour: 0, minute: 0}
start: 2026-02-01T00:00:00Z
steps:
  - do: online cluster
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 57d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 1d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
