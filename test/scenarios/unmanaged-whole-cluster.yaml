name: a whole cluster is left unmanaged and taken back
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node2, node3]
    - name: con_rg
      nodes: [node1, node2, node3]
      startup: OAAN
      fallover: BO
      fallback: NFB
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
      con_rg: {node1: ONLINE, node2: ONLINE, node3: ONLINE}
  - do: offline cluster unmanage
    expect:
      app_rg: {node1: UNMANAGED, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: UNMANAGED, node3: OFFLINE}
      con_rg: {node1: UNMANAGED, node2: UNMANAGED, node3: UNMANAGED}
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node2: ONLINE, node3: OFFLINE}
      con_rg: {node1: ONLINE, node2: ONLINE, node3: ONLINE}
