name: the source starts when its target is online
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
      app_rg: {node2: OFFLINE, node1: OFFLINE}
  - do: online node1
    expect:
      cache_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE, node1: OFFLINE}
