name: a room that has the third vote takes the majority with it
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: b1, site: b}, {name: w, site: a, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, b1], fallback: NFB}
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
  - do: crash a
  - do: online db b
    refused: true
