# When node1 is back both have a node of their own.
name: a fallback does not displace a group of a lower tier
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: high_rg
      nodes: [node1, node2]
    - name: low_rg
      nodes: [node1, node2]
      startup: OFAN
      fallback: NFB
  dependencies:
    - {different_nodes: {high: [high_rg], low: [low_rg]}}
steps:
  - do: online node2
    expect:
      low_rg: {node1: OFFLINE, node2: ONLINE}
      high_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      high_rg: {node1: ONLINE, node2: OFFLINE}
      low_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node1
    expect:
      high_rg: {node1: OFFLINE, node2: ONLINE}
      low_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: join node1
    expect:
      high_rg: {node1: ONLINE, node2: OFFLINE}
      low_rg: {node1: OFFLINE, node2: ONLINE}
