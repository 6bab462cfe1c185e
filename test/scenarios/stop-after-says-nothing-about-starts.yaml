name: stop-after orders no starts
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1]
    - name: web_rg
      nodes: [node2]
  dependencies:
    - {stop: app_rg, after: web_rg}
steps:
  - do: online node2
    expect:
      web_rg: {node2: ONLINE}
      app_rg: {node1: OFFLINE}
  - do: online node1
    expect:
      app_rg: {node1: ONLINE}
