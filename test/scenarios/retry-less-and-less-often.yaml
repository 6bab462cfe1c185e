name: the pauses between the tries grow to five minutes
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1]
  resource_groups:
    - name: app_rg
      nodes: [node1]
steps:
  - do: acquire-fails app_rg node1
  - do: online cluster
  - do: wait 4h1s
  - do: acquire-works app_rg node1
    expect:
      app_rg: {node1: ERROR}
  - do: wait 4m
    expect:
      app_rg: {node1: ERROR}
  - do: wait 1m
    expect:
      app_rg: {node1: ONLINE}
