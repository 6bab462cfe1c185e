name: a node that alone loses the router hands over after the hold-off
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: gateway, ping: [10.78.1.254]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [gateway]}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 1m
  - do: condition-fails gateway node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 2s
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 1s
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
