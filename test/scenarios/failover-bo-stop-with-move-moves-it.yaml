name: "BO: services stopped with move take the group to another node, as the operator asked"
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
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
