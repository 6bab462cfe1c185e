# An address in front of haproxy, on two machines without a shared disk.
# haproxy runs on both nodes by itself. A third, small machine only votes.
#
#   clmgr add cluster FILE=haproxy.yaml
name: shop

networks: [lan]

nodes:
  - {name: node1, addresses: {lan: 10.1.1.1/24}}
  - {name: node2, addresses: {lan: 10.1.1.2/24}}
  - {name: node3, addresses: {lan: 10.1.9.3/24}, witness: true} # may be in another subnet

service_ips:
  - {name: web_ip, address: 10.1.1.10, network: lan}

# The address avoids a node while one of these fails there.
conditions:
  - {name: proxy, processes: [haproxy]}
  - {name: router, ping: [10.1.1.254]}

resource_groups:
  - name: web
    nodes: [node1, node2]
    fallback: NFB # stay there when the other one returns
    service_ips: [web_ip]
    conditions: [proxy, router]
