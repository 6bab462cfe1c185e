name: the settling time holds OFAN groups only
cluster:
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      startup: OHN
  settings:
    dialect: powerha
    settling_time: 30s
steps:
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
