# The placement stands until the node leaves; the loss of a network is no leaving.
name: the placed node comes first when it can take the group again
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  networks: [net1]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback: NFB
      network: net1
steps:
  - do: online cluster
  - do: move app_rg node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
  - do: network-down net1 node3
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: network-up net1 node3
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE}
