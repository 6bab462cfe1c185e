name: a parent does not chase a child that cannot share its site
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}]
  nodes: [{name: a1, site: a}, {name: b1, site: b}]
  resource_groups:
    - {name: db, nodes: [a1, b1], fallback: NFB}
    - {name: cache, nodes: [a1, b1], fallback: NFB}
    - {name: app, nodes: [b1, a1], fallback: NFB}
  dependencies:
    - {same_site: [db, app]}
    - {same_node: [db, cache]}
    - {parent: db, child: app}
    - {different_nodes: {high: [cache], low: [app]}}
steps:
  - do: online cluster
  - do: wait 5m
    expect:
      db: {a1: ONLINE}
      app: {b1: ONLINE}
