name: the source cannot be stopped while the other runs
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
  - do: offline app_rg
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline web_rg
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      web_rg: {node2: OFFLINE, node1: OFFLINE}
