name: after a refused promotion the old holder takes the group back
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
  - do: acquire-fails db node2
  - do: move db node2
    expect: {db: {node1: ONLINE}}
