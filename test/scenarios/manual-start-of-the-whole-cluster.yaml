name: a manual start of all nodes acquires nothing
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: con_rg
      nodes: [node1, node2]
      startup: OAAN
      fallover: BO
      fallback: NFB
steps:
  - do: online node1 manual
  - do: online node2 manual
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      con_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      con_rg: {node1: OFFLINE, node2: OFFLINE}
