name: "after a loss of all nodes the startup policy applies again: OHN waits for its home"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
