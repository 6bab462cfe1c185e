name: a replicated child that stops for its parent starts again on its node
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, node3]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: base, nodes: [node3, node1]}
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
  dependencies:
    - {parent: base, child: db}
steps:
  - do: online cluster
  - do: move db node2
    expect: {db: {node2: ONLINE}}
  - do: unset-priority db
  - do: crash node3
    expect: {base: {node1: ONLINE}, db: {node2: ONLINE}}
