name: the second group stays if its move would stop the first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: ers, nodes: [node1, node2], fallback: NFB}
    - {name: ascs, nodes: [node1, node2], startup: OFAN, fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
    - {stop: ers, after: ascs}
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
      ers: {node1: OFFLINE, node2: ONLINE}
