name: the second group moves away once its failure on the other node is old
cluster:
  nodes: [node1, node2, {name: w, witness: true}]
  resource_groups:
    - {name: ascs, nodes: [node1, node2], startup: OFAN, fallback: NFB}
    - {name: ers, nodes: [node2, node1], startup: OFAN, fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
steps:
  - do: online cluster
  - do: fail ers node2
    expect: {ascs: {node1: ONLINE}, ers: {node1: ONLINE}}
  - do: wait 50m
    expect: {ers: {node1: ONLINE}}
  - do: wait 11m
    expect: {ascs: {node1: ONLINE}, ers: {node2: ONLINE}}
