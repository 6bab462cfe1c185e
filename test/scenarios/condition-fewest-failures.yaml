name: a start takes the node that fails the fewest conditions
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
    - {name: gateway, ping: [10.78.1.254]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy, gateway]}
steps:
  - do: condition-fails gateway node1 node2
  - do: condition-fails proxy node1
  - do: online cluster
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
