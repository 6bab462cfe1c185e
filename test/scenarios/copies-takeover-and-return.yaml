name: a current standby takes over, and the former primary can take it back
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
    expect: {db: {node1: ONLINE}}
  - do: crash node1
    expect: {db: {node2: ONLINE}}
  - do: join node1
    expect: {db: {node2: ONLINE}}
  - do: crash node2
    expect: {db: {node1: ONLINE}}
