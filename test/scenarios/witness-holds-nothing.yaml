name: a witness changes no group, and the settling time does not wait for it
cluster:
  name: demo
  nodes: [node1, node2, {name: wit, witness: true}]
  settings: {settling_time: 2m}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: crash wit
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: join wit
  - do: crash node1
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: move web wit
    refused: true
  - do: offline cluster
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
