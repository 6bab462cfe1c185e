name: in a failover unmarked nodes come first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback: NFB
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: wait 5h
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
