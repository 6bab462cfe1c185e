name: a silent node with a failed release proves nothing
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: release-fails app_rg node1
  - do: move app_rg node2
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: lose node1
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE}
  - do: wait 10d
    expect:
      app_rg: {node1: UNKNOWN, node2: OFFLINE}
  - do: prove node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
