name: several timers fire in their order
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback_at: early
    - name: b_rg
      nodes: [node1, node2]
      fallback_at: late
  fallback_timers:
    - {name: late, repeats: daily, hour: 23, minute: 0}
    - {name: early, repeats: daily, hour: 21, minute: 30}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 13h
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 2h
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
