name: under FBHPN a moved group does not return home meanwhile
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: move app_rg node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: wait 100d
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: offline node1
  - do: online node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
