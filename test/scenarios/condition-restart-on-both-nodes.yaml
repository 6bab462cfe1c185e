name: a restart on both nodes does not move the address just because the standby is the first to pass again
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, {name: w, witness: true}]
  conditions:
    - {name: proxy, processes: [haproxy]}
  resource_groups:
    - {name: web, nodes: [node1, node2], fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
  - do: condition-fails proxy node2
  - do: condition-fails proxy node1
  - do: wait 2s
  - do: condition-passes proxy node2
  - do: wait 2s
  - do: condition-passes proxy node1
  - do: wait 1m
    expect: {web: {node1: ONLINE}}
  - do: condition-fails proxy node2
  - do: condition-fails proxy node1
  - do: wait 2s
  - do: condition-passes proxy node2
  - do: wait 2200ms
    expect: {web: {node2: ONLINE}}
