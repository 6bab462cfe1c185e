name: the second group does not fall back onto the first
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: ers, nodes: [node1, node2], fallback: FBHPN}
    - {name: ascs, nodes: [node1, node2], fallback: NFB}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
steps:
  - do: online cluster
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: wait 1h
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: crash node1
  - do: join node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
