name: the timer does not move a group that the operator has placed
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
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 8d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
