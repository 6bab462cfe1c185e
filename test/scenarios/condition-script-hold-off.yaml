name: a failed script moves the group just after one interval
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: answers, script: /opt/check, interval: 500ms, fall: 1}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [answers]}
steps:
  - do: online cluster
  - do: wait 1m
  - do: condition-fails answers node1
  - do: wait 500ms
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: wait 50ms
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
