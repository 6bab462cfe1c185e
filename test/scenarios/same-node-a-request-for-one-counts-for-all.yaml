# b_rg alone could run on node1; its set could not, because a_rg needs net1, and a_rg comes first in the set.
name: "same node: what a member that waits lacks is a reason to refuse; what it failed at is forgotten with the move"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  networks: [net1]
  resource_groups:
    - {name: a_rg, nodes: [node1, node2], network: net1, priority: 1}
    - {name: b_rg, nodes: [node1, node2], fallback: NFB}
  dependencies:
    - {same_node: [a_rg, b_rg]}
steps:
  - do: online cluster
  - do: crash node2
  - do: crash node1
  - do: network-down net1 node1
  - do: join node1
    expect: {a_rg: {node1: OFFLINE}, b_rg: {node1: OFFLINE}}
  - do: move b_rg node1
    refused: true
  - do: network-up net1 node1
    expect: {a_rg: {node1: ONLINE}, b_rg: {node1: ONLINE}}
  - do: join node2
  - do: fail a_rg node1
    expect: {a_rg: {node2: ONLINE}, b_rg: {node2: ONLINE}}
  - do: move b_rg node1
    expect: {a_rg: {node1: ONLINE, node2: OFFLINE}, b_rg: {node1: ONLINE, node2: OFFLINE}}
