name: a source that waits is OFFLINE due to its target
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
  - do: online node2
    expect:
      app_rg: {node2: OFFLINE DUE TO TARGET OFFLINE}
