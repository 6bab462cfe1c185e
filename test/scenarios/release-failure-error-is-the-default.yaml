name: error is the default
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
      on_release_failure: error
steps:
  - do: online cluster
  - do: release-fails app_rg node1
  - do: fail app_rg node1
    expect:
      app_rg: {node1: ERROR, node2: OFFLINE}
