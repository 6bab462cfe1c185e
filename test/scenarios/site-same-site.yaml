name: a same-site set follows the member that changes the site
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}, {name: c}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}, {name: w, site: c, witness: true}]
  resource_groups:
    - {name: db, nodes: [a1, a2, b1, b2], fallback: NFB}
    - {name: app, nodes: [b2, a2], fallback: FBHPN}
  dependencies: [{same_site: [db, app]}]
steps:
  - do: online cluster
    expect:
      db: {a1: ONLINE}
      app: {a2: ONLINE}
  - do: crash a2
    expect:
      db: {b1: ONLINE}
      app: {b2: ONLINE}
  - do: join a2
    expect:
      db: {b1: ONLINE}
      app: {b2: ONLINE}
  - do: move app a
    expect:
      db: {a1: ONLINE}
      app: {a2: ONLINE}
  - do: move db b
    expect:
      db: {b1: ONLINE}
      app: {b2: ONLINE}
