name: a group falls back when its home node passes again, and never before
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], fallback: FBHPN, conditions: [proxy]}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-fails proxy node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: wait 2h
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-passes proxy node2 node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
