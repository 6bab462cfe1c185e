name: the first group may fall back by its own policy, and the second then stays
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: ers, nodes: [node1, node2], fallback: NFB}
    - {name: ascs, nodes: [node1, node2], fallback: FBHPN}
  dependencies:
    - {apart_if_possible: [ascs, ers]}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      ascs: {node1: ONLINE, node2: OFFLINE}
      ers: {node1: OFFLINE, node2: ONLINE}
