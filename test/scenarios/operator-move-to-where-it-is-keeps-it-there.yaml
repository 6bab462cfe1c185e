name: a move to where it is makes that node the first priority
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: unset-priority app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
