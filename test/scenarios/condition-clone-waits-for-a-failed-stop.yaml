name: a clone keeps running under a group that requires it and could not be stopped
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: cached, group: cache, required: true}
  resource_groups:
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
    - {name: vm, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
steps:
  - do: online cluster
  - do: release-fails vm node1
  - do: offline cache node1
    expect: {vm: {node1: ERROR}, cache: {node1: ONLINE}}
  - do: offline cache
    refused: true
  - do: release-works vm node1
  - do: clear vm
    expect: {vm: {node1: OFFLINE}, cache: {node1: OFFLINE, node2: ONLINE}}
