name: "BO: a failed acquisition is tried again on the home node alone, a failed application is not"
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
  - do: wait 10m
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: acquire-works app_rg node1
  - do: wait 5m
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
  - do: wait 5h
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
