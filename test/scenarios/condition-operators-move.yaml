name: an operator cannot move a group to a failing node, and a failure ends the placement
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
  - do: condition-fails proxy node2
  - do: move web node2
    refused: true
  - do: condition-passes proxy node2
  - do: move web node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-fails proxy node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-passes proxy node1 node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
