name: a cluster stop stops the other first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: web_rg
      nodes: [node2, node1]
  dependencies:
    - {stop: app_rg, after: web_rg}
steps:
  - do: online cluster
  - do: offline cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      web_rg: {node2: OFFLINE, node1: OFFLINE}
