name: a fallback does not happen at the price of stopping the other group
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
    - name: web_rg
      nodes: [node2]
  dependencies:
    - {stop: app_rg, after: web_rg}
steps:
  - do: online cluster
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      web_rg: {node2: ONLINE}
  - do: join node1
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      web_rg: {node2: ONLINE}
  - do: offline web_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
