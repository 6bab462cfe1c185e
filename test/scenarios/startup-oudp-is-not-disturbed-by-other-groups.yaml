name: groups of other startup policies do not keep an OUDP group away
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      startup: OUDP
      fallback: NFB
    - name: x_rg
      nodes: [node1]
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      x_rg: {node1: ONLINE}
