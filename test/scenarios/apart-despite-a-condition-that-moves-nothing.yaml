name: a failing condition does not keep a group with the policy BO beside its partner
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2]}
    - {name: mail, nodes: [node1, node2], fallover: BO, conditions: [proxy]}
  dependencies:
    - {apart_if_possible: [web, mail]}
steps:
  - do: online node1
    expect: {web: {node1: ONLINE}, mail: {node1: ONLINE}}
  - do: condition-fails proxy node1
    expect: {web: {node1: ONLINE}, mail: {node1: ONLINE}}
  - do: online node2
    expect: {web: {node1: ONLINE}, mail: {node2: ONLINE}}
