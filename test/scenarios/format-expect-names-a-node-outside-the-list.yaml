# A node of the cluster that is none of the group's may be named: the group is OFFLINE there, and the output does not list it.
name: what is expected may name every node of the cluster
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: app_rg, nodes: [node1, node2]}
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
