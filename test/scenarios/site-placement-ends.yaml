name: when its placement ends, a group goes home at once, but one that waits for an operator stays in its site
cluster:
  settings: {dialect: powerha}
  name: rooms
  sites: [{name: a}, {name: b}]
  nodes: [{name: a1, site: a}, {name: a2, site: a}, {name: b1, site: b}, {name: b2, site: b}]
  resource_groups:
    - {name: web, nodes: [a1, b1, b2], fallback: FBHPN}
    - {name: db, nodes: [a1, b1, b2], fallback: FBHPN, site_failure: notify}
assume_majority: true
steps:
  - do: online cluster
  - do: move web b
  - do: move db b
  - do: crash b1
    expect:
      web: {a1: ONLINE}
      db: {b2: ONLINE}
