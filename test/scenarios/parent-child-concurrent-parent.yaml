name: a concurrent parent serves its children while one instance runs
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: fs_rg
      nodes: [node1, node2]
      startup: OAAN
      fallover: BO
      fallback: NFB
    - name: app_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: fs_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      fs_rg: {node1: ONLINE, node2: ONLINE}
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      fs_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: offline fs_rg
    refused: true
    expect:
      fs_rg: {node1: OFFLINE, node2: ONLINE}
