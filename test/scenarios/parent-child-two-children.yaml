name: a parent with two children
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: p_rg
      nodes: [node1, node2]
    - name: x_rg
      nodes: [node2]
    - name: y_rg
      nodes: [node3]
  dependencies:
    - {parent: p_rg, child: x_rg}
    - {parent: p_rg, child: y_rg}
steps:
  - do: online cluster
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
      x_rg: {node2: ONLINE}
      y_rg: {node3: ONLINE}
  - do: offline x_rg
  - do: offline p_rg
    refused: true
    expect:
      p_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline y_rg
  - do: offline p_rg
    expect:
      p_rg: {node1: OFFLINE, node2: OFFLINE}
