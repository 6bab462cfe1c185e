name: the second group stays if its move would stop the first
cluster:
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: ers, nodes: [node1, node2], fallback: NFB}
    - {name: ascs, nodes: [node1, node2], startup: OFAN, fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
    - {parent: ers, child: ascs}
steps:
  - do: online cluster
    expect:
      ers: {node1: ONLINE, node2: OFFLINE}
      ascs: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      ers: {node1: ONLINE, node2: OFFLINE}
      ascs: {node1: ONLINE, node2: OFFLINE}
  - do: join node2
    expect:
      ers: {node1: ONLINE, node2: OFFLINE}
      ascs: {node1: ONLINE, node2: OFFLINE}
