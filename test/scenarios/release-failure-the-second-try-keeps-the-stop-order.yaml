# b_rg is stopped before each try, and comes back.
name: a failed release that is tried again keeps the order of stops
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1]
    - name: b_rg
      nodes: [node2]
  dependencies:
    - {stop: a_rg, after: b_rg}
steps:
  - do: online cluster
    expect:
      a_rg: {node1: ONLINE}
      b_rg: {node2: ONLINE}
  - do: release-fails a_rg node1
  - do: offline node1
    expect:
      a_rg: {node1: ERROR}
      b_rg: {node2: ONLINE}
  - do: release-works a_rg node1
  - do: clear a_rg
    expect:
      a_rg: {node1: OFFLINE}
      b_rg: {node2: ONLINE}
