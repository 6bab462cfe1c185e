name: a group starts away from a stale home node, and falls back once that is current
cluster:
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: db, nodes: [node1, node2], startup: OHN, fallback: FBHPN, mirrored_disks: [shop]}
steps:
  - do: copy-lags db node1
  - do: online cluster
    expect: {db: {node2: ONLINE}}
  - do: copy-follows db node1
    expect: {db: {node1: ONLINE}}
