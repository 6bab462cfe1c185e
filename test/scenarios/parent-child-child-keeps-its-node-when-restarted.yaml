name: a child that is restarted for its parent comes back where it was
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node3, node2]
      fallback: NFB
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      app_rg: {node3: ONLINE, node2: OFFLINE}
  - do: move app_rg node2
    expect:
      app_rg: {node3: OFFLINE, node2: ONLINE}
  - do: unset-priority app_rg
    expect:
      app_rg: {node3: OFFLINE, node2: ONLINE}
  - do: move db_rg node2
    refused: true
  - do: crash node1
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node3: OFFLINE, node2: ONLINE}
