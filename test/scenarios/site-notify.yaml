name: a group leaves a lost site only at a command
cluster:
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, a2, b1, b2], fallback: NFB}
    - {name: web, nodes: [a1, a2, b1, b2], fallback: NFB, site_failure: fallover}
  settings: {dialect: powerha, site_failure: notify}
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
      web: {a1: ONLINE}
  - do: crash a1
    expect:
      db: {a2: ONLINE}
      web: {a2: ONLINE}
  - do: join a1
  - do: crash a
    expect:
      db: {a1: OFFLINE, a2: OFFLINE, b1: OFFLINE, b2: OFFLINE}
      web: {b1: ONLINE}
  - do: wait 2h
    expect:
      db: {a1: OFFLINE, a2: OFFLINE, b1: OFFLINE, b2: OFFLINE}
  - do: online db b
    expect:
      db: {b1: ONLINE}
  - do: crash b1
    expect:
      db: {b2: ONLINE}
