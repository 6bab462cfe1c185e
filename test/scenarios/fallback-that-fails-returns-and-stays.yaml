name: a fallback that cannot acquire goes back, and is not tried again and again
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: acquire-fails app_rg node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 10h
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: acquire-works app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: clear app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
