# What the release was for is over: the operator wants the group online, or elsewhere, as soon as the release succeeds.
name: "online after a failed release: released once more, and started; a move is refused"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: a_rg, nodes: [node1, node2]}
    - {name: b_rg, nodes: [node1, node2]}
    - {name: c_rg, nodes: [node1, node2]}
    - {name: d_rg, nodes: [node1, node2]}
    - {name: e_rg, nodes: [node1, node2]}
steps:
  - do: online cluster
  - do: release-fails a_rg node1
  - do: release-fails b_rg node1
  - do: release-fails c_rg node1
  - do: release-fails d_rg node1
  - do: release-fails e_rg node1
  - do: offline a_rg
    expect: {a_rg: {node1: ERROR}}
  - do: offline b_rg
    expect: {b_rg: {node1: ERROR}}
  - do: offline c_rg
    expect: {c_rg: {node1: ERROR}}
  - do: offline d_rg
    expect: {d_rg: {node1: ERROR}}
  - do: fail e_rg node1
    expect: {e_rg: {node1: ERROR, node2: OFFLINE}}
  - do: release-works a_rg node1
  - do: release-works b_rg node1
  - do: release-works c_rg node1
  - do: release-works d_rg node1
  - do: release-works e_rg node1
  - do: online a_rg
    expect: {a_rg: {node1: ONLINE, node2: OFFLINE}}
  - do: move b_rg node2
    refused: true
  - do: online b_rg node2
    expect: {b_rg: {node1: OFFLINE, node2: ONLINE}}
  - do: online c_rg node1
    expect: {c_rg: {node1: ONLINE, node2: OFFLINE}}
  - do: clear d_rg
    expect: {d_rg: {node1: OFFLINE, node2: OFFLINE}}
  - do: online e_rg node1
    expect: {e_rg: {node1: ONLINE, node2: OFFLINE}}
