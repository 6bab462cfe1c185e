name: twelve levels of parents stop and start in order
cluster:
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: g12, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g11, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g10, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g9, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g8, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g7, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g6, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g5, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g4, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g3, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g2, nodes: [node2, node1], startup: OFAN, fallback: NFB}
    - {name: g1, nodes: [node1, node2], startup: OFAN, fallback: NFB}
  dependencies:
    - {parent: g1, child: g2}
    - {parent: g2, child: g3}
    - {parent: g3, child: g4}
    - {parent: g4, child: g5}
    - {parent: g5, child: g6}
    - {parent: g6, child: g7}
    - {parent: g7, child: g8}
    - {parent: g8, child: g9}
    - {parent: g9, child: g10}
    - {parent: g10, child: g11}
    - {parent: g11, child: g12}
steps:
  - do: online cluster
    expect:
      g1: {node1: ONLINE, node2: OFFLINE}
      g12: {node2: ONLINE, node1: OFFLINE}
  - do: offline g1
    refused: true
  - do: crash node1
    expect:
      g1: {node1: OFFLINE, node2: ONLINE}
      g6: {node2: ONLINE, node1: OFFLINE}
      g12: {node2: ONLINE, node1: OFFLINE}
