name: offline or move of a parent with an online child is refused
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline db_rg
    refused: true
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
  - do: move db_rg node2
    refused: true
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: offline db_rg
    expect:
      db_rg: {node1: OFFLINE, node2: OFFLINE}
