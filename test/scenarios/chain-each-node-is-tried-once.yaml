name: a node tried in vain is left out for the rest of the chain
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: acquire-fails app_rg node2
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
