name: a node where the fallback failed is a target again after it has joined anew
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: crash node1
  - do: acquire-fails app_rg node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: acquire-works app_rg node1
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
