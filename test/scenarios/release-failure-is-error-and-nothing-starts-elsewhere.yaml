name: a failed release is ERROR, and nothing starts elsewhere
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: release-fails app_rg node1
  - do: move app_rg node2
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: wait 10d
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
