# Groups that a node starts or stops one after another (PowerHA's processing order); a dependency that contradicts the order comes first.
name: an order of groups holds up nobody
cluster:
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: db_rg, nodes: [node1, node2]}
    - {name: app_rg, nodes: [node1, node2]}
    - {name: web_rg, nodes: [node1, node2]}
  dependencies:
    - {parent: db_rg, child: app_rg}
  settings:
    dialect: powerha
    acquisition_order: [app_rg, db_rg]
    release_order: [db_rg, app_rg, web_rg]
steps:
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node1: ONLINE}
      web_rg: {node1: ONLINE}
  - do: offline node1 move
    expect:
      db_rg: {node2: ONLINE}
      app_rg: {node2: ONLINE}
      web_rg: {node2: ONLINE}
  - do: offline cluster
    expect:
      db_rg: {node2: OFFLINE}
      app_rg: {node2: OFFLINE}
      web_rg: {node2: OFFLINE}
