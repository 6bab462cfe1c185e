name: "BO: when the node dies no other takes over"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallover: BO
      fallback: NFB
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
