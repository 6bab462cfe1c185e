name: a node stop stops both in order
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
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      web_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      web_rg: {node1: OFFLINE, node2: OFFLINE}
