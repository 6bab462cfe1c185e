name: with many nodes in one room, the votes still survive its loss
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: a3, site: a}, {name: a4, site: a}, {name: b1, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, b1], fallback: NFB}
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
  - do: crash a
    expect:
      db: {b1: ONLINE}
