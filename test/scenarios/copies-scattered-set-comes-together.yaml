name: a same-node set whose data is on different nodes starts one member, which catches up and joins the other
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  mirrored_disks: [{name: shop, disk: /dev/vg0/shop}, {name: logs, disk: /dev/vg0/logs, port: 7789}]
  resource_groups:
    - {name: db, nodes: [node1, node2], mirrored_disks: [shop]}
    - {name: archive, nodes: [node1, node2], mirrored_disks: [logs]}
  dependencies:
    - {same_node: [db, archive]}
steps:
  - do: copy-lags db node2
  - do: copy-lags archive node1
  - do: online cluster
    expect: {db: {node1: ONLINE}, archive: {node1: OFFLINE, node2: OFFLINE}}
  - do: copy-follows db node2
    expect: {db: {node2: ONLINE}, archive: {node2: ONLINE}}
