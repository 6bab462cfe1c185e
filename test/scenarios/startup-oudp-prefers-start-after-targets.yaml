name: OUDP prefers a group after which others start
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: a_rg
      nodes: [node1, node2]
      startup: OUDP
      fallback: NFB
    - name: z_rg
      nodes: [node1, node2]
      startup: OUDP
      fallback: NFB
    - name: later_rg
      nodes: [node1, node2]
  dependencies:
    - {start: later_rg, after: z_rg}
steps:
  - do: online node1
    expect:
      z_rg: {node1: ONLINE, node2: OFFLINE}
      a_rg: {node1: OFFLINE, node2: OFFLINE}
      later_rg: {node1: ONLINE, node2: OFFLINE}
