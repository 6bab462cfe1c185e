name: the timer takes the group to the best node that is up then
assume_majority: true
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback_at: weekend
  fallback_timers:
    - {name: weekend, repeats: weekly, day_of_week: 0, hour: 2, minute: 0}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: join node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: wait 6d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
