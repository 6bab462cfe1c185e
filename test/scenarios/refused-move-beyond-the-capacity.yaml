name: a node without room is refused
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, {name: node2, capacity: 8}]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      weight: 5
    - name: b_rg
      nodes: [node2]
      weight: 5
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node2: ONLINE}
  - do: move app_rg node2
    refused: true
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
