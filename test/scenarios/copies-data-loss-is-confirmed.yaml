name: after confirmed data loss the old primary is kept until its copy is discarded
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
  - do: copy-lags db node2
    expect: {db: {node1: ONLINE}}
  - do: confirm-data-loss db node2
    refused: true
  - do: crash node1
    expect: {db: {node1: OFFLINE, node2: OFFLINE}}
  - do: confirm-data-loss db node2
    expect: {db: {node2: ONLINE}}
  - do: join node1
    expect: {db: {node2: ONLINE}}
  - do: move db node1
    refused: true
  - do: discard-copy db node1
  - do: move db node1
    expect: {db: {node1: ONLINE}}
