name: a lost network does not send a group where its application failed
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
      network: net1
steps:
  - do: online cluster
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: network-down net1 node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
