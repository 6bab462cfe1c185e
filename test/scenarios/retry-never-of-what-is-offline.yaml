name: what the operator has taken offline is not tried again
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: other_rg
      nodes: [node1, node2]
steps:
  - do: acquire-fails app_rg node1
  - do: acquire-fails app_rg node2
  - do: acquire-fails other_rg node1
  - do: acquire-fails other_rg node2
  - do: online cluster
    expect:
      app_rg: {node2: ERROR}
      other_rg: {node2: ERROR}
  - do: offline app_rg
  - do: suspend other_rg
  - do: acquire-works app_rg node1
  - do: acquire-works other_rg node1
  - do: wait 2h
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
      other_rg: {node1: OFFLINE, node2: ERROR}
  - do: resume other_rg
    expect:
      other_rg: {node1: ONLINE, node2: OFFLINE}
