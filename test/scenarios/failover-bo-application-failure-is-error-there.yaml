name: "BO: an application failure is ERROR on that node only"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallover: BO
      fallback: NFB
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
