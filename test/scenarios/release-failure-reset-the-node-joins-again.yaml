name: "reset: the node joins again by join"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      fallback: NFB
      on_release_failure: reset
steps:
  - do: online cluster
  - do: release-fails app_rg node1
  - do: fail app_rg node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: release-works app_rg node1
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
