name: a source is not started while its target is UNKNOWN
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: cache_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node3]
  dependencies:
    - {start: app_rg, after: cache_rg}
steps:
  - do: online node1
  - do: online node2
  - do: lose node1
    expect:
      cache_rg: {node1: UNKNOWN, node2: OFFLINE}
  - do: online node3
    expect:
      app_rg: {node3: OFFLINE}
  - do: prove node1
    expect:
      cache_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node3: ONLINE}
