name: a node stop with move moves both in order
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: web_rg
      nodes: [node1, node2]
  dependencies:
    - {stop: app_rg, after: web_rg}
steps:
  - do: online cluster
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      web_rg: {node1: OFFLINE, node2: ONLINE}
