name: a child goes down when its parent ends in ERROR, and comes back with clear
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
  - do: fail db_rg node1
    expect:
      db_rg: {node1: ERROR}
      app_rg: {node2: OFFLINE}
  - do: clear db_rg
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE}
