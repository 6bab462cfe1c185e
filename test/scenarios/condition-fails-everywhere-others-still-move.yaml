name: a condition that fails on all nodes does not keep the others from moving the group
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: router, ping: [10.1.1.254]}
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [router, proxy]}
steps:
  - do: online cluster
  - do: condition-fails router node1 node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: move web node1
    refused: true
  - do: condition-passes router node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-passes proxy node1
  - do: wait 3s
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
