name: a group that waits for want of unmarked nodes is taken when the mark is older than the window
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 30m
  - do: crash node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: wait 29m
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: wait 2m
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
