# A cluster file: what `clmgr apply -f FILE` takes, `clmgr export` writes and `clmgr diff -f FILE` compares. Keys that are left
# out have their default, which stands behind them here.
#
# Three nodes, a database and its web server. The database stays where it is after a failover (NFB); the web server goes home
# at the weekend; a reporting job runs where there is most idle processor, and gives way to both.

name: payments

nodes:                              # 1 to 32
  - name: node1
    addresses: {prod: 10.1.1.1/24, admin: 10.2.2.1/24}    # the node's own address on each network
  - name: node2
    addresses: {prod: 10.1.1.2/24, admin: 10.2.2.2/24}
  - name: node3
    addresses: {prod: 10.1.1.3/24, admin: 10.2.2.3/24}
    capacity: 10                    # the sum of the weights of the groups it takes; 0: no limit
    start_on_boot: true             # cluster services start again when the node comes back
    interfaces: {prod: [eth0, eth2]}    # several on one network, the preferred one first; left out: found by their addresses
    # platform_restart: true        # the hypervisor may start a second copy of this node elsewhere

networks:                           # agents talk over all of them
  - name: prod
    prefix: 24                      # of service IPs; 0: that of the node's interface
    distribution: AC                # AC, C, CPL or ACPL; ACS, CS, ACPLS: and a service IP is the source; NOALI: it never is
    # source_ip: db_svc             # with ACS, CS, ACPLS: which one, where a node has several
    probe_targets: [10.1.1.254]     # who is asked when an interface is in doubt, beside the nodes: a router
  - name: admin
    private: true                   # heartbeats only

service_ips:                        # addresses for clients; they move with their group
  - {name: db_svc, address: 10.1.1.10, network: prod}
  - {name: web_svc, address: 10.1.1.11, network: prod}

persistent_ips:                     # addresses that stay on their node
  - {name: node1_admin, address: 10.1.1.21, node: node1, network: prod}

# volume_groups:                    # varied on where their group runs, and nowhere else (AIX)
#   - name: datavg
#     physical_volumes: [00f6f42a8bd9ee03]  # PVIDs, as lspv shows them; for the import on a node that does not know it
#     mode: exclusive               # or enhanced: enhanced concurrent, where RSCT group services run
#     major_number: 60              # the same on all nodes, for NFS; left out: any that is free

file_systems:
  - name: db_data
    device: /dev/datavg/db_data     # a path, UUID=..., LABEL=..., or host:/path of a network file system
    mount_point: /db/data
    type: xfs
    options: noatime
    check: fsck                     # or none
    stop_timeout: 10s               # for the orderly unmount, before those who hold it are killed

# nfs_exports:                      # exported where their group runs; "*" admits every client
#   - {name: db_export, directory: /db/data, clients: [10.1.1.40], options: rw}

application_controllers:
# - {name: httpd, agent: "src:httpd"}  # in place of scripts: a subsystem of AIX's System Resource Controller
  - name: db
    start_script: /opt/holdfast/scripts/db_start
    start_args: [--instance, payments]
    stop_script: /opt/holdfast/scripts/db_stop
    startup_mode: foreground        # or background: the group is online at once, and a failed start is not seen
    start_timeout: 5m
    stop_timeout: 2m
    monitors: [db_process, db_answers]
  - name: web
    start_script: /opt/holdfast/scripts/web_start
    stop_script: /opt/holdfast/scripts/web_stop

  # - name: shop                    # run by an agent instead of scripts: see docs/tasks/resource-types.md
  #   agent: ocf:heartbeat:tomcat   # or systemd:shop.service, or user:TYPE below /etc/holdfast/types
  #   params: {java_home: /usr/lib/jvm/default-java, catalina_home: /opt/shop}

application_monitors:
  - name: db_process
    type: process                   # its death is seen at once
    processes: [postgres]
    # pid_file: /db/data/postmaster.pid
    owner: postgres
    restart_count: 3                # restarts before failure_action
    failure_action: fallover        # or notify
  - name: db_answers
    type: custom                    # a script; exit status 0 is healthy. Or agent, with a depth: for applications run by one
    monitor_method: /opt/holdfast/scripts/db_check
    monitor_interval: 10s           # not back in this time it hangs
    stabilization: 30s              # what the application gets after its start
    restart_interval: 5m            # after how long the restarts are forgotten; at least count x (stabilization + interval)
    failure_action: fallover
    notify_method: /opt/holdfast/scripts/call_somebody

fence_devices:                      # what switches nodes off, and says whether they are off
  - name: pdu
    agent: /usr/sbin/fence_apc_snmp
    nodes: [node1, node2, node3]
    plugs: {node1: 1, node2: 2, node3: 3}
    params: {ip: 10.2.2.50, username: holdfast, password_script: /etc/holdfast/pdu-password}
    timeout: 20s
    levels: [1]                     # levels are tried in order; all devices of a level must say off (both power supplies, say)
    check_interval: 5m              # how often it is asked whether it answers; 0: never
    storage: false                  # true: it takes a node's disks from it and switches no power (fence_scsi); docs/design/0012-reservations.md
    power_on: false                 # true: switch a node on again after fencing it, at most 3 times in 24 hours

resource_groups:
  - name: db_rg
    nodes: [node1, node2, node3]    # in order of priority; the first is the home node
    startup: OHN                    # OHN home node, OFAN first available, OAAN all, OUDP distributed
    fallover: FNPN                  # FNPN next in the list, FUDNP dynamic, BO offline; failover: is the same key
    fallback: NFB                   # NFB never, FBHPN to a better node
    service_ips: [db_svc]
    # volume_groups: [datavg]       # and forced_varyon: true (on although disks are missing), vg_auto_import: true
    file_systems: [db_data]
    # nfs_exports: [db_export]
    applications: [db]
    recovery_method: parallel       # file systems side by side where they do not need each other; or sequential
    fs_before_ip: true              # clients must not find an address without its data
    # after: {db_svc: [db]}         # the address comes up behind its application; serial: [a, b] and parallel: [a, b] too
    priority: 10                    # the higher is placed first
    on_release_failure: auto        # if it cannot be stopped: error waits for you, reset resets the node, auto if that helps
  - name: web_rg
    nodes: [node2, node3, node1]
    startup: OFAN
    fallover: FNPN
    fallback: FBHPN
    fallback_at: weekend
    service_ips: [web_svc]
    applications: [web]
  - name: report_rg
    nodes: [node3, node1, node2]
    startup: OHN
    fallover: FUDNP
    node_priority_policy: cpu       # mem, cpu, disk, least, most
    fallback: FBHPN
    weight: 2

dependencies:
  - {parent: db_rg, child: web_rg}              # web_rg is online only while db_rg is
  # - {start: web_rg, after: db_rg}             # only at the start
  # - {stop: db_rg, after: web_rg}              # db_rg stops only after web_rg is offline
  # - {same_node: [db_rg, web_rg]}
  - {different_nodes: {high: [db_rg], low: [report_rg]}}

fallback_timers:                    # UTC
  - {name: weekend, repeats: weekly, day_of_week: 0, hour: 2, minute: 0}    # 0 is Sunday

# events:                           # your own commands around events: docs/tasks/events.md
#   - {name: node_down, notify: /ha/tell}
#   - {name: rg_move_acquire, pre: [/ha/before], post: [/ha/after], fail_on_error: true}
#   - {name: start_server, recovery: /ha/recover, recovery_limit: 2, timeout: 60s}

settings:
  profile: default                  # default, fast, careful: how fast a failure is seen, how much slowness is forgiven
  # timings: {l_soft: 3s}           # single values; refused when they do not fit together
  settling_time: 0s                 # how long an OFAN group waits for a better node
  deadman_mode: a                   # a: a node without a lease resets itself; e: it only calls for a human
  failure_window: 1h                # how long an application's failure marks a node
  max_event_time: 3m                # after which config_too_long is raised
  max_group_time: 3m
  # action_plan: reboot             # of a node that was taken for dead; or disable_rgs_autostart, disable_cluster_services_autostart
  # repository_loss_time: 1m        # after which a backup takes the place of a repository volume that no node can use
  # no_repository_replacement: true # only an operator does that
