name: a daily timer
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: night
  fallback_timers:
    - {name: night, repeats: daily, hour: 2, minute: 0}
steps:
  - do: online cluster
  - do: crash node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 16h59m
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 1m
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
