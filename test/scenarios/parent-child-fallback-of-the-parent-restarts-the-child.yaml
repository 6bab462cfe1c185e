name: a fallback of the parent stops and starts the child
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node3]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node3: ONLINE}
  - do: join node1
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node3: ONLINE}
