name: a silent node that boots frees its groups, and joins
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback: NFB
steps:
  - do: online cluster
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: lose node2
    expect:
      app_rg: {node1: OFFLINE, node2: UNKNOWN, node3: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
