name: the set of a group that is tried again is not moved from node to node
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      priority: 2
      fallback: NFB
    - name: extra_rg
      nodes: [node1, node2]
      fallback: NFB
  dependencies:
    - same_node: [app_rg, extra_rg]
steps:
  - do: acquire-fails extra_rg node1
  - do: acquire-fails extra_rg node2
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      extra_rg: {node2: ERROR}
  - do: wait 20s
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      extra_rg: {node2: ERROR}
  - do: wait 1h
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      extra_rg: {node2: ERROR}
  - do: acquire-works extra_rg node2
  - do: wait 5m
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      extra_rg: {node2: ONLINE}
