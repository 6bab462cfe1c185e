name: NFB stays when the network returns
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
  - do: network-down net1 node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: network-up net1 node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
