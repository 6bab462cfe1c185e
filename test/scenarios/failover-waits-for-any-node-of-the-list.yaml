name: a failed over group starts on the first node of its list that comes
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: other_rg
      nodes: [node3]
steps:
  - do: online cluster
    expect:
      other_rg: {node3: ONLINE}
  - do: crash node2
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
