name: a move whose acquisition fails goes on to the next node, and is not tried again and again
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
      fallback: NFB
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: acquire-fails app_rg node3
  - do: move app_rg node3
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
  - do: wait 10d
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE}
