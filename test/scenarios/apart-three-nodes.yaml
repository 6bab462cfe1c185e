name: with three nodes the groups stay apart
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: ers, nodes: [node1, node2, node3], fallback: NFB}
    - {name: ascs, nodes: [node1, node2, node3], fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
steps:
  - do: online cluster
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      ascs: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: join node1
    expect:
      ascs: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      ascs: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
