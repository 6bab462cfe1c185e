name: an unmanaged node takes nothing over
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node2, node1, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node1: OFFLINE, node3: OFFLINE}
  - do: offline node1 unmanage
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node1: OFFLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: OFFLINE, node1: OFFLINE, node3: ONLINE}
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: OFFLINE, node1: ONLINE, node3: OFFLINE}
