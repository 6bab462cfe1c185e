name: a node marked within the failure window is not taken in a failover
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
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 30m
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
