name: anything but resume and clear is refused on a suspended group
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: suspend app_rg
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: offline app_rg
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: online app_rg
    refused: true
  - do: unset-priority app_rg
    refused: true
  - do: clear app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
