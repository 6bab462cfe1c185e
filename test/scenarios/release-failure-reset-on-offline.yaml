name: "reset: an offline request whose release fails resets the node too"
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
  - do: release-fails app_rg node1
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
