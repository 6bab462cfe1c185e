name: the copies of an unmanaged group are stale until it is managed again
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
  - do: offline node1 unmanage
  - do: crash node1
  - do: online db node2
    refused: true
  - do: join node1
    expect: {db: {node1: ONLINE}}
  - do: move db node2
    expect: {db: {node2: ONLINE}}
