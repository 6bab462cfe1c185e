name: a stale node waits until the newest data is back
assume_majority: true
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
  - do: crash node2
    expect: {db: {node1: ONLINE}}
  - do: crash node1
  - do: join node2
    expect: {db: {node1: OFFLINE, node2: OFFLINE}}
  - do: online db node2
    refused: true
  - do: wait 1h
    expect: {db: {node1: OFFLINE, node2: OFFLINE}}
  - do: join node1
    expect: {db: {node1: ONLINE}}
  - do: move db node2
    expect: {db: {node2: ONLINE}}
