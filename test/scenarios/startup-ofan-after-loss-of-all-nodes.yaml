name: after a loss of all nodes OFAN starts on the first node that joins
assume_majority: true
cluster:
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      startup: OFAN
      fallback: NFB
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: crash node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: join node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
