name: a group with OHN starts on another node if its home node is up and fails
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: leads, script: /opt/db/is_leader, required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], fallback: NFB, conditions: [leads]}
steps:
  - do: condition-fails leads node1
  - do: online cluster
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
