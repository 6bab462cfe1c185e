name: another move replaces the first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: move app_rg node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: unset-priority app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
