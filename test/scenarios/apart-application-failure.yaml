name: the first group fails over beside the second, which then takes the node that it left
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
  - do: fail ascs node1
    expect:
      ascs: {node1: OFFLINE, node2: ONLINE}
      ers: {node1: ONLINE, node2: OFFLINE}
