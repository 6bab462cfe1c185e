name: groups on other nodes stay where they are
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: b_rg
      nodes: [node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
