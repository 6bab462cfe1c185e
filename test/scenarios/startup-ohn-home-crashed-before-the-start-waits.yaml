name: "OHN: a home node that died before its services started is waited for"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: crash node1
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
