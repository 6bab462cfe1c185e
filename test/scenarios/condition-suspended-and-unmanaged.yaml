name: a condition does not touch a suspended or unmanaged group
cluster:
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy], required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], startup: OFAN, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
  - do: suspend web
  - do: condition-fails proxy node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: resume web
    expect:
      web: {node1: OFFLINE, node2: ONLINE}
  - do: condition-passes proxy node1
  - do: offline node2 unmanage
  - do: condition-fails proxy node2
    expect:
      web: {node1: OFFLINE, node2: UNMANAGED}
