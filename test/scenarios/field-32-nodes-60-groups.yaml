name: a field of 32 nodes and 60 groups through a rolling restart, a cascade and back
assume_majority: true
cluster:
  settings: {dialect: powerha}
  name: field
  nodes:
    - {name: db01, capacity: 100}
    - {name: db02, capacity: 100}
    - {name: db03, capacity: 100}
    - {name: db04, capacity: 100}
    - {name: db05, capacity: 100}
    - {name: db06, capacity: 100}
    - {name: db07, capacity: 100}
    - {name: db08, capacity: 100}
    - {name: db09, capacity: 100}
    - {name: db10, capacity: 100}
    - {name: db11, capacity: 100}
    - {name: db12, capacity: 100}
    - {name: app01, capacity: 100}
    - {name: app02, capacity: 100}
    - {name: app03, capacity: 100}
    - {name: app04, capacity: 100}
    - {name: app05, capacity: 100}
    - {name: app06, capacity: 100}
    - {name: app07, capacity: 100}
    - {name: app08, capacity: 100}
    - {name: app09, capacity: 100}
    - {name: app10, capacity: 100}
    - {name: app11, capacity: 100}
    - {name: app12, capacity: 100}
    - {name: app13, capacity: 100}
    - {name: app14, capacity: 100}
    - {name: web01, capacity: 100}
    - {name: web02, capacity: 100}
    - {name: web03, capacity: 100}
    - {name: web04, capacity: 100}
    - {name: web05, capacity: 100}
    - {name: web06, capacity: 100}
  networks: [admin, prod]
  resource_groups:
    - name: db01_rg
      nodes: [db01, db02, db03, db04, db05]
      network: prod
      weight: 10
      priority: 10
    - name: db02_rg
      nodes: [db02, db03, db04, db05, db06]
      network: prod
      weight: 10
      priority: 10
    - name: db03_rg
      nodes: [db03, db04, db05, db06, db07]
      network: prod
      weight: 10
      priority: 10
    - name: db04_rg
      nodes: [db04, db05, db06, db07, db08]
      network: prod
      weight: 10
      priority: 10
    - name: db05_rg
      nodes: [db05, db06, db07, db08, db09]
      network: prod
      weight: 10
      priority: 10
    - name: db06_rg
      nodes: [db06, db07, db08, db09, db10]
      network: prod
      weight: 10
      priority: 10
    - name: db07_rg
      nodes: [db07, db08, db09, db10, db11]
      network: prod
      weight: 10
      priority: 10
    - name: db08_rg
      nodes: [db08, db09, db10, db11, db12]
      network: prod
      weight: 10
      priority: 10
    - name: db09_rg
      nodes: [db09, db10, db11, db12, db01]
      network: prod
      weight: 10
      priority: 10
    - name: db10_rg
      nodes: [db10, db11, db12, db01, db02]
      network: prod
      weight: 10
      priority: 10
    - name: db11_rg
      nodes: [db11, db12, db01, db02, db03]
      network: prod
      weight: 10
      priority: 10
    - name: db12_rg
      nodes: [db12, db01, db02, db03, db04]
      network: prod
      weight: 10
      priority: 10
    - name: app01_rg
      nodes: [app01, app02, app03, app04, app05]
      startup: OFAN
      weight: 5
      network: prod
    - name: app02_rg
      nodes: [app02, app03, app04, app05, app06]
      startup: OFAN
      weight: 5
      network: prod
    - name: app03_rg
      nodes: [app03, app04, app05, app06, app07]
      startup: OFAN
      weight: 5
      network: prod
    - name: app04_rg
      nodes: [app04, app05, app06, app07, app08]
      startup: OFAN
      weight: 5
      network: prod
    - name: app05_rg
      nodes: [app05, app06, app07, app08, app09]
      startup: OFAN
      weight: 5
      network: prod
    - name: app06_rg
      nodes: [app06, app07, app08, app09, app10]
      startup: OFAN
      weight: 5
      network: prod
    - name: app07_rg
      nodes: [app07, app08, app09, app10, app11]
      startup: OFAN
      weight: 5
      network: prod
    - name: app08_rg
      nodes: [app08, app09, app10, app11, app12]
      startup: OFAN
      weight: 5
      network: prod
    - name: app09_rg
      nodes: [app09, app10, app11, app12, app13]
      startup: OFAN
      weight: 5
      network: prod
    - name: app10_rg
      nodes: [app10, app11, app12, app13, app14]
      startup: OFAN
      weight: 5
      network: prod
    - name: app11_rg
      nodes: [app11, app12, app13, app14, app01]
      startup: OFAN
      weight: 5
      network: prod
    - name: app12_rg
      nodes: [app12, app13, app14, app01, app02]
      startup: OFAN
      weight: 5
      network: prod
    - name: cache01_rg
      nodes: [app04, app05, app06, app07, app08, app09]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: cache02_rg
      nodes: [app05, app06, app07, app08, app09, app10]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: cache03_rg
      nodes: [app06, app07, app08, app09, app10, app11]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: cache04_rg
      nodes: [app07, app08, app09, app10, app11, app12]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: cache05_rg
      nodes: [app08, app09, app10, app11, app12, app13]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: cache06_rg
      nodes: [app09, app10, app11, app12, app13, app14]
      startup: OFAN
      fallback: NFB
      weight: 3
    - name: web01_rg
      nodes: [web01, web02, web03, web04, web05, web06]
      startup: OFAN
      network: prod
    - name: web02_rg
      nodes: [web02, web03, web04, web05, web06, web01]
      startup: OFAN
      network: prod
    - name: web03_rg
      nodes: [web03, web04, web05, web06, web01, web02]
      startup: OFAN
      network: prod
    - name: web04_rg
      nodes: [web04, web05, web06, web01, web02, web03]
      startup: OFAN
      network: prod
    - name: web05_rg
      nodes: [web05, web06, web01, web02, web03, web04]
      startup: OFAN
      network: prod
    - name: web06_rg
      nodes: [web06, web01, web02, web03, web04, web05]
      startup: OFAN
      network: prod
    - name: dist01_rg
      nodes: [app01, app02, app03, app04, app05, app06, app07, app08]
      startup: OUDP
      fallback: NFB
    - name: dist02_rg
      nodes: [app03, app04, app05, app06, app07, app08, app09, app10]
      startup: OUDP
      fallback: NFB
    - name: dist03_rg
      nodes: [app05, app06, app07, app08, app09, app10, app11, app12]
      startup: OUDP
      fallback: NFB
    - name: dist04_rg
      nodes: [app07, app08, app09, app10, app11, app12, app13, app14]
      startup: OUDP
      fallback: NFB
    - name: dist05_rg
      nodes: [app09, app10, app11, app12, app13, app14, app01, app02]
      startup: OUDP
      fallback: NFB
    - name: dist06_rg
      nodes: [app11, app12, app13, app14, app01, app02, app03, app04]
      startup: OUDP
      fallback: NFB
    - name: hi01_rg
      nodes: [db01, db02, db03, db04, db05, db06]
      priority: 5
      weight: 2
    - name: mid01_rg
      nodes: [db01, db02, db03, db04, db05, db06]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: lo01_rg
      nodes: [db01, db02, db03, db04, db05, db06]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: hi02_rg
      nodes: [db04, db05, db06, db07, db08, db09]
      priority: 5
      weight: 2
    - name: mid02_rg
      nodes: [db04, db05, db06, db07, db08, db09]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: lo02_rg
      nodes: [db04, db05, db06, db07, db08, db09]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: hi03_rg
      nodes: [db07, db08, db09, db10, db11, db12]
      priority: 5
      weight: 2
    - name: mid03_rg
      nodes: [db07, db08, db09, db10, db11, db12]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: lo03_rg
      nodes: [db07, db08, db09, db10, db11, db12]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: hi04_rg
      nodes: [db10, db11, db12, db01, db02, db03]
      priority: 5
      weight: 2
    - name: mid04_rg
      nodes: [db10, db11, db12, db01, db02, db03]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: lo04_rg
      nodes: [db10, db11, db12, db01, db02, db03]
      startup: OFAN
      fallback: NFB
      weight: 2
    - name: pair1a_rg
      nodes: [app02, app03, app04, app05, app06, app07]
      priority: 3
    - name: pair1b_rg
      nodes: [app07, app06, app05, app04, app03, app02]
    - name: pair2a_rg
      nodes: [app07, app08, app09, app10, app11, app12]
      priority: 3
    - name: pair2b_rg
      nodes: [app12, app11, app10, app09, app08, app07]
    - name: backup_rg
      nodes: [app05, app06, app07, app08]
    - name: mon_rg
      nodes: [db01, db02, db03, db04, db05, db06, db07, db08, db09, db10, db11, db12, app01, app02, app03, app04, app05, app06, app07, app08, app09, app10, app11, app12, app13, app14, web01, web02, web03, web04, web05, web06]
      startup: OAAN
      fallover: BO
      fallback: NFB
  dependencies:
    - {parent: db01_rg, child: app01_rg}
    - {parent: db02_rg, child: app02_rg}
    - {parent: db03_rg, child: app03_rg}
    - {parent: db04_rg, child: app04_rg}
    - {parent: db05_rg, child: app05_rg}
    - {parent: db06_rg, child: app06_rg}
    - {parent: db07_rg, child: app07_rg}
    - {parent: db08_rg, child: app08_rg}
    - {parent: db09_rg, child: app09_rg}
    - {parent: db10_rg, child: app10_rg}
    - {parent: db11_rg, child: app11_rg}
    - {parent: db12_rg, child: app12_rg}
    - {start: web01_rg, after: cache01_rg}
    - {start: web02_rg, after: cache02_rg}
    - {start: web03_rg, after: cache03_rg}
    - {start: web04_rg, after: cache04_rg}
    - {start: web05_rg, after: cache05_rg}
    - {start: web06_rg, after: cache06_rg}
    - {different_nodes: {high: [hi01_rg], intermediate: [mid01_rg], low: [lo01_rg]}}
    - {different_nodes: {high: [hi02_rg], intermediate: [mid02_rg], low: [lo02_rg]}}
    - {different_nodes: {high: [hi03_rg], intermediate: [mid03_rg], low: [lo03_rg]}}
    - {different_nodes: {high: [hi04_rg], intermediate: [mid04_rg], low: [lo04_rg]}}
    - {same_node: [pair1a_rg, pair1b_rg]}
    - {same_node: [pair2a_rg, pair2b_rg]}
    - {stop: backup_rg, after: cache01_rg}
steps:
  - do: online cluster
    expect:
      db01_rg: {db01: ONLINE}
      db02_rg: {db02: ONLINE}
      db03_rg: {db03: ONLINE}
      db04_rg: {db04: ONLINE}
      db05_rg: {db05: ONLINE}
      db06_rg: {db06: ONLINE}
      db07_rg: {db07: ONLINE}
      db08_rg: {db08: ONLINE}
      db09_rg: {db09: ONLINE}
      db10_rg: {db10: ONLINE}
      db11_rg: {db11: ONLINE}
      db12_rg: {db12: ONLINE}
      app01_rg: {app01: ONLINE}
      app02_rg: {app02: ONLINE}
      app03_rg: {app03: ONLINE}
      app04_rg: {app04: ONLINE}
      app05_rg: {app05: ONLINE}
      app06_rg: {app06: ONLINE}
      app07_rg: {app07: ONLINE}
      app08_rg: {app08: ONLINE}
      app09_rg: {app09: ONLINE}
      app10_rg: {app10: ONLINE}
      app11_rg: {app11: ONLINE}
      app12_rg: {app12: ONLINE}
      web01_rg: {web01: ONLINE}
      web02_rg: {web02: ONLINE}
      web03_rg: {web03: ONLINE}
      web04_rg: {web04: ONLINE}
      web05_rg: {web05: ONLINE}
      web06_rg: {web06: ONLINE}
      hi01_rg: {db01: ONLINE}
      hi02_rg: {db04: ONLINE}
      hi03_rg: {db07: ONLINE}
      hi04_rg: {db10: ONLINE}
      pair1a_rg: {app02: ONLINE}
      pair1b_rg: {app02: ONLINE}
  - do: offline db01 move
  - do: online db01
  - do: offline db02 move
  - do: online db02
  - do: offline db03 move
  - do: online db03
  - do: offline db04 move
  - do: online db04
  - do: offline db05 move
  - do: online db05
  - do: offline db06 move
  - do: online db06
  - do: offline db07 move
  - do: online db07
  - do: offline db08 move
  - do: online db08
  - do: offline db09 move
  - do: online db09
  - do: offline db10 move
  - do: online db10
  - do: offline db11 move
  - do: online db11
  - do: offline db12 move
  - do: online db12
  - do: offline app01 move
  - do: online app01
  - do: offline app02 move
  - do: online app02
  - do: offline app03 move
  - do: online app03
  - do: offline app04 move
  - do: online app04
  - do: offline app05 move
  - do: online app05
  - do: offline app06 move
  - do: online app06
  - do: offline app07 move
  - do: online app07
  - do: offline app08 move
  - do: online app08
  - do: offline app09 move
  - do: online app09
  - do: offline app10 move
  - do: online app10
  - do: offline app11 move
  - do: online app11
  - do: offline app12 move
  - do: online app12
  - do: offline app13 move
  - do: online app13
  - do: offline app14 move
  - do: online app14
  - do: offline web01 move
  - do: online web01
  - do: offline web02 move
  - do: online web02
  - do: offline web03 move
  - do: online web03
  - do: offline web04 move
  - do: online web04
  - do: offline web05 move
  - do: online web05
  - do: offline web06 move
  - do: online web06
  - do: wait 1h
    expect:
      db01_rg: {db01: ONLINE}
      db02_rg: {db02: ONLINE}
      db03_rg: {db03: ONLINE}
      db04_rg: {db04: ONLINE}
      db05_rg: {db05: ONLINE}
      db06_rg: {db06: ONLINE}
      db07_rg: {db07: ONLINE}
      db08_rg: {db08: ONLINE}
      db09_rg: {db09: ONLINE}
      db10_rg: {db10: ONLINE}
      db11_rg: {db11: ONLINE}
      db12_rg: {db12: ONLINE}
      app01_rg: {app01: ONLINE}
      app02_rg: {app02: ONLINE}
      app03_rg: {app03: ONLINE}
      app04_rg: {app04: ONLINE}
      app05_rg: {app05: ONLINE}
      app06_rg: {app06: ONLINE}
      app07_rg: {app07: ONLINE}
      app08_rg: {app08: ONLINE}
      app09_rg: {app09: ONLINE}
      app10_rg: {app10: ONLINE}
      app11_rg: {app11: ONLINE}
      app12_rg: {app12: ONLINE}
      web01_rg: {web01: ONLINE}
      web02_rg: {web02: ONLINE}
      web03_rg: {web03: ONLINE}
      web04_rg: {web04: ONLINE}
      web05_rg: {web05: ONLINE}
      web06_rg: {web06: ONLINE}
      hi01_rg: {db01: ONLINE}
      hi02_rg: {db04: ONLINE}
      hi03_rg: {db07: ONLINE}
      hi04_rg: {db10: ONLINE}
      pair1a_rg: {app02: ONLINE}
      pair1b_rg: {app02: ONLINE}
  - do: crash db01
  - do: crash db02
  - do: crash db03
  - do: crash db04
  - do: crash db05
  - do: crash db06
  - do: crash db07
  - do: crash db08
  - do: crash db09
  - do: crash db10
  - do: crash db11
  - do: crash db12
  - do: crash web01
  - do: crash web02
  - do: crash web03
  - do: crash web04
  - do: crash web05
  - do: crash web06
  - do: crash app01
  - do: crash app02
  - do: crash app03
  - do: crash app04
  - do: crash app05
  - do: crash app06
  - do: crash app07
  - do: crash app08
  - do: crash app09
  - do: crash app10
  - do: crash app11
  - do: crash app12
  - do: crash app13
  - do: wait 1h
    expect:
      mon_rg: {app14: ONLINE}
  - do: join db01
  - do: join db02
  - do: join db03
  - do: join db04
  - do: join db05
  - do: join db06
  - do: join db07
  - do: join db08
  - do: join db09
  - do: join db10
  - do: join db11
  - do: join db12
  - do: join app01
  - do: join app02
  - do: join app03
  - do: join app04
  - do: join app05
  - do: join app06
  - do: join app07
  - do: join app08
  - do: join app09
  - do: join app10
  - do: join app11
  - do: join app12
  - do: join app13
  - do: join web01
  - do: join web02
  - do: join web03
  - do: join web04
  - do: join web05
  - do: join web06
  - do: wait 1h
    expect:
      db01_rg: {db01: ONLINE}
      db02_rg: {db02: ONLINE}
      db03_rg: {db03: ONLINE}
      db04_rg: {db04: ONLINE}
      db05_rg: {db05: ONLINE}
      db06_rg: {db06: ONLINE}
      db07_rg: {db07: ONLINE}
      db08_rg: {db08: ONLINE}
      db09_rg: {db09: ONLINE}
      db10_rg: {db10: ONLINE}
      db11_rg: {db11: ONLINE}
      db12_rg: {db12: ONLINE}
      app01_rg: {app01: ONLINE}
      app02_rg: {app02: ONLINE}
      app03_rg: {app03: ONLINE}
      app04_rg: {app04: ONLINE}
      app05_rg: {app05: ONLINE}
      app06_rg: {app06: ONLINE}
      app07_rg: {app07: ONLINE}
      app08_rg: {app08: ONLINE}
      app09_rg: {app09: ONLINE}
      app10_rg: {app10: ONLINE}
      app11_rg: {app11: ONLINE}
      app12_rg: {app12: ONLINE}
      web01_rg: {web01: ONLINE}
      web02_rg: {web02: ONLINE}
      web03_rg: {web03: ONLINE}
      web04_rg: {web04: ONLINE}
      web05_rg: {web05: ONLINE}
      web06_rg: {web06: ONLINE}
      hi01_rg: {db01: ONLINE}
      hi02_rg: {db04: ONLINE}
      hi03_rg: {db07: ONLINE}
      hi04_rg: {db10: ONLINE}
      pair1a_rg: {app02: ONLINE}
      pair1b_rg: {app02: ONLINE}
