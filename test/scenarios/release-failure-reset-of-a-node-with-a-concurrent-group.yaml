# The instance of con_rg on node1 is released before the node gives up its lease; a suspended group is left to the reset.
name: "reset: concurrent instances leave first too"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - {name: app_rg, nodes: [node1, node2], on_release_failure: reset}
    - {name: con_rg, nodes: [node1, node2], startup: OAAN, fallover: BO, fallback: NFB}
    - {name: sus_rg, nodes: [node1, node2]}
steps:
  - do: online cluster
    expect: {app_rg: {node1: ONLINE}, con_rg: {node1: ONLINE, node2: ONLINE}, sus_rg: {node1: ONLINE}}
  - do: suspend sus_rg
  - do: release-fails app_rg node1
  - do: offline app_rg
    expect: {app_rg: {node1: OFFLINE, node2: OFFLINE}, con_rg: {node1: OFFLINE, node2: ONLINE}, sus_rg: {node1: OFFLINE, node2: OFFLINE}}
  - do: release-works app_rg node1
  - do: resume sus_rg
    expect: {sus_rg: {node2: ONLINE}}
  - do: join node1
    expect: {app_rg: {node1: OFFLINE, node2: OFFLINE}, con_rg: {node1: ONLINE, node2: ONLINE}, sus_rg: {node1: ONLINE}}
