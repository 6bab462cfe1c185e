name: the target may be taken offline while the source runs
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: cache_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2, node1]
  dependencies:
    - {start: app_rg, after: cache_rg}
steps:
  - do: online cluster
  - do: offline cache_rg
    expect:
      cache_rg: {node1: OFFLINE}
      app_rg: {node2: ONLINE, node1: OFFLINE}
