name: children of a group on a silent node run on, and none is started
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node2]
    - name: new_rg
      nodes: [node3]
  dependencies:
    - {parent: db_rg, child: app_rg}
    - {parent: db_rg, child: new_rg}
steps:
  - do: online node1
  - do: online node2
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node2: ONLINE}
  - do: lose node1
    expect:
      db_rg: {node1: UNKNOWN, node2: OFFLINE}
      app_rg: {node2: ONLINE}
  - do: online node3
    expect:
      new_rg: {node3: OFFLINE}
      app_rg: {node2: ONLINE}
  - do: prove node1
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node2: ONLINE}
      new_rg: {node3: ONLINE}
