name: services of a dead node cannot be started before it has booted
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: online node1
    refused: true
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
