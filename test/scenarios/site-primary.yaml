name: a group that prefers its primary site returns to any node there
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, a2, b1, b2], fallback: NFB, site_policy: primary}
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
  - do: crash a
    expect:
      db: {b1: ONLINE}
  - do: join a2
    expect:
      db: {a2: ONLINE}
  - do: join a1
    expect:
      db: {a2: ONLINE}
