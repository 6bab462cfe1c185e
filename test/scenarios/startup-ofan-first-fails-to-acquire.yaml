name: OFAN goes on to the next node when the first cannot acquire
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      startup: OFAN
steps:
  - do: acquire-fails app_rg node1
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
