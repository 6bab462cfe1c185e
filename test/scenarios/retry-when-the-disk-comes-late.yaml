name: a group that no node could take is tried again by itself, so it serves soon after its disk has come
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: acquire-fails app_rg node3
  - do: online cluster
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ERROR}
  - do: wait 40s
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ERROR}
  - do: acquire-works app_rg node1
  - do: acquire-works app_rg node2
  - do: acquire-works app_rg node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ERROR}
  - do: wait 20s
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
