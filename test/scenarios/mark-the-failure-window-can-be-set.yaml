name: the failure window is a setting
cluster:
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
  settings:
    dialect: powerha
    failure_window: 10m
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 11m
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
