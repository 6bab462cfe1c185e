name: with BO a required condition stops the group and starts it again in place
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  conditions:
    - {name: proxy, processes: [haproxy], required: true}
  resource_groups:
    - {name: web, nodes: [node1, node2], fallover: BO, fallback: NFB, conditions: [proxy]}
steps:
  - do: online cluster
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
  - do: condition-fails proxy node1
    expect:
      web: {node1: OFFLINE, node2: OFFLINE}
  - do: condition-passes proxy node1
    expect:
      web: {node1: ONLINE, node2: OFFLINE}
