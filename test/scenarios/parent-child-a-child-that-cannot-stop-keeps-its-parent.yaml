# a_rg is wanted back on node1. b_rg cannot stop, so it may still use a_rg. Its sister c_rg must not stay down for that.
name: a child that cannot stop holds back the fallback and the move of its parent, but not its recovery
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      fallback: FBHPN
    - name: b_rg
      nodes: [node3]
    - name: c_rg
      nodes: [node3]
  dependencies:
    - {parent: a_rg, child: b_rg}
    - {parent: a_rg, child: c_rg}
steps:
  - do: online cluster
  - do: offline node1 move
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node3: ONLINE}
  - do: release-fails b_rg node3
  - do: online node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node3: ERROR}
      c_rg: {node3: ONLINE}
  - do: offline c_rg
  - do: move a_rg node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
  - do: release-works b_rg node3
  - do: clear b_rg
    expect:
      a_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node3: ONLINE}
  - do: release-fails b_rg node3
  - do: fail a_rg node1
    expect:
      a_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node3: ERROR}
