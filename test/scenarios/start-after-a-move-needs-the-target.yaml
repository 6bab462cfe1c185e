# A start is a start: moved, the source could not start again.
name: "start-after: the move of a running source while its target is offline is refused"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: app_rg, nodes: [node1, node2]}
    - {name: cache_rg, nodes: [node2, node1]}
  dependencies:
    - {start: app_rg, after: cache_rg}
steps:
  - do: online cluster
  - do: offline cache_rg
    expect: {app_rg: {node1: ONLINE}}
  - do: move app_rg node2
    refused: true
    expect: {app_rg: {node1: ONLINE}}
  - do: online cache_rg
  - do: move app_rg node2
    expect: {app_rg: {node2: ONLINE}}
