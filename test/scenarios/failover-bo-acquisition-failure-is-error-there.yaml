name: "BO: a failed acquisition is ERROR on that node only"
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
  - do: acquire-fails app_rg node1
  - do: online cluster
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
