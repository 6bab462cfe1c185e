name: an operator may put the groups together, but an older placement does not keep them so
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
  - do: move ers node1
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
  - do: unset-priority ers
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: move ascs node2
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
  - do: move ers node1
  - do: crash node2
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
  - do: join node2
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
