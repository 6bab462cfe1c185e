name: the first group starts beside the second, which moves away after the repair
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
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: crash node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
