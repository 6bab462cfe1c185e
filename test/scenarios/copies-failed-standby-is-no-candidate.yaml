name: a node whose standby has failed is skipped
assume_majority: true
cluster:
  settings: {dialect: powerha}
  nodes: [node1, node2, node3]
  application_controllers:
    - {name: pg, agent: "ocf:heartbeat:pgsql", promotable: true, params: {rep_mode: sync}}
  resource_groups:
    - {name: db, nodes: [node1, node2, node3], applications: [pg]}
steps:
  - do: online cluster
    expect: {db: {node1: ONLINE}}
  - do: standby-fails db node2
  - do: move db node2
    refused: true
  - do: crash node1
    expect: {db: {node3: ONLINE}}
  - do: standby-works db node2
  - do: crash node3
    expect: {db: {node2: ONLINE}}
