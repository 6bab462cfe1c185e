name: clear tries the failed release of one instance of a concurrent group again
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: con_rg
      nodes: [node1, node2, node3]
      startup: OAAN
      fallover: BO
      fallback: NFB
steps:
  - do: online cluster
  - do: release-fails con_rg node2
  - do: offline con_rg
    expect:
      con_rg: {node1: OFFLINE, node2: ERROR, node3: OFFLINE}
  - do: release-works con_rg node2
  - do: clear con_rg
    expect:
      con_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
