name: what an important group needs is as important
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [{name: node1, capacity: 10}, {name: node2, capacity: 10}]
  resource_groups:
    - name: other_rg
      nodes: [node1]
      weight: 6
      priority: 3
    - name: db_rg
      nodes: [node1]
      weight: 6
    - name: app_rg
      nodes: [node2]
      priority: 9
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE}
      other_rg: {node1: OFFLINE}
