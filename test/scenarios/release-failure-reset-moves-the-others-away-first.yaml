# The reset ends nothing of the placement on node2; b_rg and c_rg fall back when node1 joins again.
name: "reset: the other groups of the node are moved away in order"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      on_release_failure: reset
    - name: b_rg
      nodes: [node1, node2]
    - name: c_rg
      nodes: [node1, node3]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
      c_rg: {node1: ONLINE, node3: OFFLINE}
  - do: release-fails app_rg node1
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: OFFLINE, node2: ONLINE}
      c_rg: {node1: OFFLINE, node3: ONLINE}
  - do: release-works app_rg node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      b_rg: {node1: ONLINE, node2: OFFLINE}
      c_rg: {node1: ONLINE, node3: OFFLINE}
