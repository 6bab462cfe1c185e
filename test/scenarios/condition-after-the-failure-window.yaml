name: a group leaves a failing node once its failure on the other is old
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], conditions: [proxy]}
steps:
  - do: online cluster
  - do: fail web node1
  - do: condition-fails proxy node2
    expect: {web: {node2: ONLINE}}
  - do: wait 61m
    expect: {web: {node1: ONLINE}}
