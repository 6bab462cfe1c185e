name: a marked node is never a target of fallback
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 10h
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 100d
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
