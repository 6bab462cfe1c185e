# Once this went round in circles: the set left for node2, where b_rg cannot run, came back, and left again.
name: "same node: nothing moves to where a member that waits could not start"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  networks: [net1]
  resource_groups:
    - {name: a_rg, nodes: [node2, node1], fallback: NFB, priority: 1}
    - {name: b_rg, nodes: [node2, node1], fallback: NFB, network: net1}
  dependencies:
    - {same_node: [a_rg, b_rg]}
    - {parent: a_rg, child: b_rg}
steps:
  - do: online cluster
    expect: {a_rg: {node2: ONLINE}, b_rg: {node2: ONLINE}}
  - do: move b_rg node1
  - do: move b_rg node2
    expect: {a_rg: {node2: ONLINE}, b_rg: {node2: ONLINE}}
  - do: network-down net1 node2
    expect: {a_rg: {node1: ONLINE, node2: OFFLINE}, b_rg: {node1: ONLINE, node2: OFFLINE}}
  - do: network-down net1 node1
  - do: network-up net1 node1
  - do: offline b_rg
  - do: online b_rg
    expect: {a_rg: {node1: ONLINE}, b_rg: {node1: ONLINE}}
