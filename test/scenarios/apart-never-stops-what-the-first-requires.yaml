name: the second group stays if its move would stop a clone that the first requires
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: cached, group: cache, required: true}
  resource_groups:
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
    - {name: vm, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
    - {name: db, nodes: [node1, node2]}
  dependencies:
    - {parent: db, child: cache}
    - {apart_if_possible: [vm, db]}
steps:
  - do: online cluster
  - do: move vm node1
    expect: {vm: {node1: ONLINE}, db: {node1: ONLINE}}
