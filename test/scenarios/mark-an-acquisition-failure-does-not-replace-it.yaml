name: a failed acquisition does not wipe out the mark of a failed application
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
  - do: offline node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: acquire-fails app_rg node1
  - do: online app_rg
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: acquire-works app_rg node1
  - do: online node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
