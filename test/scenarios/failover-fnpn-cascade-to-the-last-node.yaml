name: a cascade ends on the last node
assume_majority: true
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE, node4: OFFLINE}
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
  - do: crash node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE, node4: ONLINE}
  - do: crash node4
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE, node4: OFFLINE}
