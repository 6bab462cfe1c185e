name: a holder whose own copy is stale moves
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
steps:
  - do: online cluster
    expect: {db: {node1: ONLINE}}
  - do: copy-lags db node1
    expect: {db: {node2: ONLINE}}
  - do: copy-follows db node1
    expect: {db: {node2: ONLINE}}
