name: clear does not stop a running group to repeat a move that has failed
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
steps:
  - do: online cluster
  - do: acquire-fails app_rg node2
  - do: move app_rg node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: acquire-works app_rg node2
  - do: clear app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
