name: a failed release of an OAAN group is ERROR there only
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
    expect:
      con_rg: {node1: ONLINE, node2: ONLINE, node3: ONLINE}
  - do: release-fails con_rg node1
  - do: offline con_rg node1
    expect:
      con_rg: {node1: ERROR, node2: ONLINE, node3: ONLINE}
  - do: release-works con_rg node1
  - do: clear con_rg
    expect:
      con_rg: {node1: OFFLINE, node2: ONLINE, node3: ONLINE}
