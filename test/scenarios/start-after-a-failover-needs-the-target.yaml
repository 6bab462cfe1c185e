name: a failover of the source needs the target, too
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: cache_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2, node3]
  dependencies:
    - {start: app_rg, after: cache_rg}
steps:
  - do: online cluster
    expect:
      cache_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      cache_rg: {node1: OFFLINE}
      app_rg: {node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node2: OFFLINE, node3: OFFLINE}
  - do: join node1
    expect:
      cache_rg: {node1: ONLINE}
      app_rg: {node2: OFFLINE, node3: ONLINE}
