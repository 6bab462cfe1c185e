name: nothing moves between nodes that fail different conditions
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
    - {name: gateway, ping: [10.78.1.254]}
  resource_groups:
    - {name: web, nodes: [node1, node2], fallback: FBHPN, conditions: [proxy, gateway]}
steps:
  - do: online cluster
  - do: condition-fails gateway node2
  - do: condition-fails proxy node1
  - do: wait 1h
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-passes gateway node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
