name: the crash of a node whose services are stopped moves nothing
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
