name: "the chain ends with ONLINE: the next failover may try the node again"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback: NFB
steps:
  - do: acquire-fails app_rg node1
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: acquire-works app_rg node1
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
