name: "clear forgets the failure of a suspended application: at resume it stays"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
  - do: suspend app_rg
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: clear app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: resume app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
