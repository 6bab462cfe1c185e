name: the second group tries the other node once
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: ers, nodes: [node1, node2], fallback: NFB}
    - {name: ascs, nodes: [node1, node2], fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
steps:
  - do: online cluster
  - do: crash node1
  - do: acquire-fails ers node1
  - do: join node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: wait 2h
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
