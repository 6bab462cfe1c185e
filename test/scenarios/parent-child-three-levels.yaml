name: three levels start in order and fall over in order
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
    - name: b_rg
      nodes: [node1, node2]
    - name: c_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: a_rg, child: b_rg}
    - {parent: b_rg, child: c_rg}
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
      c_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
      c_rg: {node1: OFFLINE, node2: ONLINE}
  - do: fail a_rg node2
    expect:
      a_rg: {node1: OFFLINE, node2: ERROR}
      b_rg: {node1: OFFLINE, node2: OFFLINE}
      c_rg: {node1: OFFLINE, node2: OFFLINE}
