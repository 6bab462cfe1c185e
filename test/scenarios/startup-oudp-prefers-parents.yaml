name: OUDP prefers a group on which others depend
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
    - name: child_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: z_rg, child: child_rg}
steps:
  - do: online node1
    expect:
      z_rg: {node1: ONLINE, node2: OFFLINE}
      a_rg: {node1: OFFLINE, node2: OFFLINE}
