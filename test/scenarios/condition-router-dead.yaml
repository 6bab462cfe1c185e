name: a dead router moves nothing, whichever node notices its end or its return first
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: gateway, ping: [10.78.1.254]}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [gateway]}
steps:
  - do: online cluster
  - do: wait 1m
  - do: condition-fails gateway node1
  - do: wait 2s
  - do: condition-fails gateway node2
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 10m
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-passes gateway node2
  - do: wait 2s
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-passes gateway node1
  - do: wait 10m
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
