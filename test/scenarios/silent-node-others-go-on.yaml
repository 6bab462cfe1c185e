name: groups of other nodes go on
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
  - do: lose node1
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
  - do: fail b_rg node2
    expect:
      b_rg: {node2: OFFLINE, node3: ONLINE}
