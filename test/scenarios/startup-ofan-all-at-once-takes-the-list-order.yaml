name: OFAN with all nodes at once takes the first of its list
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node2, node1, node3]
      startup: OFAN
steps:
  - do: online cluster
    expect:
      app_rg: {node2: ONLINE, node1: OFFLINE, node3: OFFLINE}
