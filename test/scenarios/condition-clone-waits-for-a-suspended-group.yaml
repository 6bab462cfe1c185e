name: a clone keeps running under a suspended group that requires it
cluster:
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: cached, group: cache, required: true}
  resource_groups:
    - {name: cache, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
    - {name: vm, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [cached]}
steps:
  - do: online cluster
  - do: suspend vm
  - do: offline cache node1
    refused: true
  - do: offline cache node2
    expect: {cache: {node1: ONLINE, node2: OFFLINE}}
  - do: resume vm
  - do: offline cache node1
    expect: {vm: {node1: OFFLINE}, cache: {node1: OFFLINE}}
