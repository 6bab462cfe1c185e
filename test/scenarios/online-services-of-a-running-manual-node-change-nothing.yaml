name: services that run already are left as they were started
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online node1 manual
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: offline node1
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
