name: a required condition takes the group offline until a node passes
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: leads, script: /opt/db/is_leader, required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [leads]}
steps:
  - do: condition-fails leads node2
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails leads node1
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
  - do: wait 1h
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
  - do: online web
    refused: true
  - do: condition-passes leads node2
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
  - do: condition-passes leads node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
