name: each group of the dead node goes by its own list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node3, node2]
    - name: c_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node3: OFFLINE, node2: OFFLINE}
      c_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node3: ONLINE, node2: OFFLINE}
      c_rg: {node1: OFFLINE, node2: ONLINE}
