name: a group in ERROR starts as soon as another node passes
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy], required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: condition-fails proxy node2
  - do: online cluster
  - do: fail web node1
    expect:
      web: {node1: ERROR, node2: OFFLINE}
  - do: condition-passes proxy node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
