name: the join of a node outside the list does not end ERROR
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: online node1
  - do: online node2
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
  - do: acquire-works app_rg node1
  - do: online node3
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
