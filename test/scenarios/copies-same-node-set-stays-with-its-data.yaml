name: a same-node set does not go where its data cannot follow
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
  resource_groups:
    - {name: app, nodes: [node1, node2], startup: OFAN, fallback: NFB}
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
  dependencies:
    - {same_node: [app, db]}
steps:
  - do: online cluster
    expect: {app: {node1: ONLINE}, db: {node1: ONLINE}}
  - do: copy-lags db node2
  - do: move app node2
    refused: true
  - do: fail app node1
    expect: {app: {node2: OFFLINE}, db: {node1: ONLINE}}
  - do: copy-follows db node2
  - do: move app node2
    expect: {app: {node2: ONLINE}, db: {node2: ONLINE}}
