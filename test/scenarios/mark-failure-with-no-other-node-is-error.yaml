name: an application failure that nobody can take is ERROR on the node where it failed
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE}
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ERROR}
