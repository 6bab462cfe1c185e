name: a failure where the group does not run changes nothing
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
  - do: fail app_rg node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
