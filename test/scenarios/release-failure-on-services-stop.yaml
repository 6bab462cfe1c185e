name: services of a node with a failed release do not stop
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: b_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: release-fails app_rg node1
  - do: offline node1
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
      b_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: release-works app_rg node1
  - do: clear app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
