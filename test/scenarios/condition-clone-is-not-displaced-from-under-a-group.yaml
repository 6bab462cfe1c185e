name: a group does not displace the parent of a clone that it requires
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: cached, group: cache, required: true}
  resource_groups:
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
    - {name: vm, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
    - {name: db, nodes: [node1, node2], startup: OFAN}
  dependencies:
    - {parent: db, child: cache}
    - {different_nodes: {high: [vm], low: [db]}}
steps:
  - do: online cluster
  - do: crash node1
    expect: {vm: {node2: OFFLINE}, db: {node2: ONLINE}, cache: {node2: ONLINE}}
