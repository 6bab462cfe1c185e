# a_rg would fall back to node2, but could leave node3 only after c_rg. It stays; so b_rg must not wait for node3.
name: "stop-after: a fallback that is called off makes no room for another group"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - {name: a_rg, nodes: [node1, node2, node3], startup: OFAN}
    - {name: b_rg, nodes: [node3, node2], startup: OFAN, fallback: NFB}
    - {name: c_rg, nodes: [node3], startup: OFAN}
  dependencies:
    - {different_nodes: {high: [a_rg], low: [b_rg]}}
    - {stop: a_rg, after: c_rg}
steps:
  - do: online node3
    expect: {a_rg: {node3: ONLINE}, b_rg: {node3: OFFLINE}, c_rg: {node3: ONLINE}}
  - do: online node2
    expect: {a_rg: {node3: ONLINE, node2: OFFLINE}, b_rg: {node2: ONLINE, node3: OFFLINE}}
