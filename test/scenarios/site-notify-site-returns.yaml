name: a group that waits starts by itself when its site returns
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, a2, b1, b2], fallback: NFB, site_failure: notify}
steps:
  - do: online cluster
  - do: crash a
    expect:
      db: {a1: OFFLINE, a2: OFFLINE, b1: OFFLINE, b2: OFFLINE}
  - do: join a2
    expect:
      db: {a2: ONLINE}
