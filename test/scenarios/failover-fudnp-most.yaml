name: FUDNP most takes the highest answer
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
      fallover: FUDNP
      fallback: NFB
      node_priority_policy: most
steps:
  - do: online cluster
  - do: measure node2 script=7
  - do: measure node3 script=0
  - do: measure node4 script=5
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE, node4: OFFLINE}
