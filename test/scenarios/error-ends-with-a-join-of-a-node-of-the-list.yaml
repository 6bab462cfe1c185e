name: ERROR ends with a join of a node of the list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: online node1
  - do: online node2
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR, node3: OFFLINE}
  - do: online node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
