name: start-after chains are kept in order
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1]
  resource_groups:
    - name: c_rg
      nodes: [node1]
    - name: b_rg
      nodes: [node1]
    - name: a_rg
      nodes: [node1]
  dependencies:
    - {start: c_rg, after: b_rg}
    - {start: b_rg, after: a_rg}
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE}
      b_rg: {node1: ONLINE}
      c_rg: {node1: ONLINE}
