name: the first group goes to a free node, and falls back when the second has left a better one
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, node3]
  conditions:
    - {name: proxy, processes: [haproxy], required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2, node3], conditions: [proxy]}
    - {name: mail, nodes: [node1, node2, node3]}
  dependencies:
    - {apart_if_possible: [web, mail]}
steps:
  - do: online cluster
    expect: {web: {node1: ONLINE}, mail: {node2: ONLINE}}
  - do: condition-fails proxy node1
    expect: {web: {node2: ONLINE}, mail: {node1: ONLINE}}
