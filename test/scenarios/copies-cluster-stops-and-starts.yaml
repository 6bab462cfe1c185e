name: standbys stop last, and the last primary starts again
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
  - do: move db node2
    expect: {db: {node2: ONLINE}}
  - do: offline cluster
    expect: {db: {node1: OFFLINE, node2: OFFLINE}}
  - do: online cluster
    expect: {db: {node2: ONLINE}}
  - do: offline cluster
    expect: {db: {node1: OFFLINE, node2: OFFLINE}}
  - do: online node1
    expect: {db: {node1: ONLINE}}
