name: after a crash the survivor takes the group even if it fails the condition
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
  - do: crash node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: join node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
