name: a child needs all its parents
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1]
    - name: b_rg
      nodes: [node2]
    - name: c_rg
      nodes: [node3]
  dependencies:
    - {parent: a_rg, child: c_rg}
    - {parent: b_rg, child: c_rg}
steps:
  - do: online node3
  - do: online node1
    expect:
      a_rg: {node1: ONLINE}
      c_rg: {node3: OFFLINE}
  - do: online node2
    expect:
      b_rg: {node2: ONLINE}
      c_rg: {node3: ONLINE}
  - do: crash node1
    expect:
      c_rg: {node3: OFFLINE}
      b_rg: {node2: ONLINE}
  - do: join node1
    expect:
      a_rg: {node1: ONLINE}
      c_rg: {node3: ONLINE}
