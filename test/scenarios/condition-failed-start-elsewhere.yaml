name: a group that cannot start on the passing node returns and stays
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
  - do: acquire-fails web node2
  - do: condition-fails proxy node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 2h
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
