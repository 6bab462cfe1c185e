name: a yearly timer
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: easter
  fallback_timers:
    - {name: easter, repeats: yearly, month: 4, day_of_month: 5, hour: 0, minute: 0}
steps:
  - do: online cluster
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 80d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 20d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
