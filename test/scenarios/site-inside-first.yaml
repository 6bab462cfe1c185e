name: a group fails over inside its site first, whatever the order of its list
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, b1, a2, b2], fallback: FBHPN}
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
  - do: crash a1
    expect:
      db: {a2: ONLINE}
  - do: crash a2
    expect:
      db: {b1: ONLINE}
  - do: join a
    expect:
      db: {a1: ONLINE}
  - do: fail db a1
    expect:
      db: {a2: ONLINE}
