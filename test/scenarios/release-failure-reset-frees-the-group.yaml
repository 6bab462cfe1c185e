name: "on_release_failure reset: the node is reset, and the group goes on"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      on_release_failure: reset
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: release-fails app_rg node1
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
