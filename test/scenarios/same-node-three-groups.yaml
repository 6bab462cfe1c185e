name: three groups of one set
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node2, node3]
    - name: c_rg
      nodes: [node1, node2, node3]
  dependencies:
    - {same_node: [a_rg, b_rg, c_rg]}
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
      c_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: fail c_rg node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      c_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      a_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      b_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
      c_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
