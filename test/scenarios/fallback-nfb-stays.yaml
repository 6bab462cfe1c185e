name: NFB stays where it is when its home comes back
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
