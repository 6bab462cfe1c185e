name: a node with a mark older than the failure window is taken when no unmarked one can be
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: wait 61m
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
