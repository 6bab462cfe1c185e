name: "BO: clear lets the planner try again"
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
  - do: acquire-works app_rg node1
  - do: clear app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
