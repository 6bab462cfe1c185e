---
# yaml-language-server: $schema=/usr/share/holdfast/cluster.schema.json
name: shop
networks: [lan]
nodes:
  - {name: node1, addresses: {lan: 10.78.1.1/24}}
  - {name: node2, addresses: {lan: 10.78.1.2/24}}
  - {name: node3, addresses: {lan: 10.78.1.3/24}, witness: true}
service_ips:
  - {name: db_ip, address: 10.78.1.100, network: lan}
application_controllers:
  - {name: db_app, agent: "ocf:heartbeat:pgsql", promotable: true, params: {pgdata: /var/lib/postgresql/15/main}}
resource_groups:
  - {name: db, nodes: [node1, node2], service_ips: [db_ip], applications: [db_app]}
