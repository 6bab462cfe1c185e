name: a group that leaves a failing node displaces a lower group, but not the other way round
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
    - {name: router, processes: [bird]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
    - {name: test, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [router]}
  dependencies:
    - {different_nodes: {high: [web], low: [test]}}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      test: {node1: OFFLINE, node2: ONLINE}
  - do: condition-fails proxy node1
    expect: {web: {node2: ONLINE}, test: {node1: ONLINE}}
  - do: condition-passes proxy node1
  - do: condition-fails router node1
    expect: {web: {node2: ONLINE}, test: {node1: ONLINE}}
