name: a group stays where it fails rather than displace another
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
    - {name: test, nodes: [node1, node2], startup: OFAN, fallback: NFB}
  dependencies:
    - {different_nodes: {high: [web], low: [test]}}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      test: {node1: OFFLINE, node2: ONLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
      test: {node1: OFFLINE, node2: ONLINE}
