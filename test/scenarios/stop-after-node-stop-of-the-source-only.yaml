name: when the source must stop the other is stopped first, and comes back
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
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      web_rg: {node2: ONLINE, node1: OFFLINE}
  - do: offline node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      web_rg: {node2: ONLINE, node1: OFFLINE}
