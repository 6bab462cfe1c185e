name: an application that has failed on all nodes is tried again, first where it failed longest ago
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
  - do: wait 1m
  - do: fail app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
  - do: wait 15s
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: wait 15s
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: fail app_rg node2
  - do: wait 15s
    expect:
      app_rg: {node1: OFFLINE, node2: ERROR}
  - do: wait 15s
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
