name: a monthly timer
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: first
  fallback_timers:
    - {name: first, repeats: monthly, day_of_month: 1, hour: 3, minute: 30}
steps:
  - do: online cluster
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 26d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 1d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
