# /etc/holdfast/node.yaml: the settings of this machine. The values below are the defaults, so an empty file works too.
# Check a changed file with: clstrmgrd --check. The manual page node.yaml(5) explains each key.

# The node's name in the cluster. Left out: the one under which it created or joined the cluster.
# name: node1

# What must survive a reboot: the node's identity, the cluster's log, and which groups this node must not start again. Leave it
# out of a mksysb that is restored elsewhere: a node that comes back with an old state is quarantined.
state_dir: /var/lib/holdfast

# Sockets and marks of this boot, and logs, in PowerHA's layout below log_dir.
run_dir: /var/run/holdfast
log_dir: /var/hacmp

# Ports: between agents (TCP), gossip (TCP and UDP), the repository voter (TCP, and the port after it while a volume is being replaced).
port: 6191
gossip_port: 6192
voter_port: 6194

# The address that Prometheus asks for metrics. off: there is none.
metrics: 127.0.0.1:6193

# How many partitions of a stale mirror are copied at once (syncvg -P), from 1 to 32. More is quicker, and loads the arrays more.
# sync_partitions: 4

# debug, info, warn or error.
log_level: info

# Also send the audit records (who changed what) to the system's log.
# audit: syslog

# Who may use this node's socket besides root: users, or %groups.
access:
  view: [everyone]       # see everything but secrets
  operate: ["%holdfast"] # move, start, stop, clear, verify

# What stops this node when its lease has run out: the deadman halts it. The other nodes cannot know that it did, so an automatic
# takeover after a crash needs a fence device (fence_hmc, which asks the HMC).
deadman:
  backend: halt
  socket: /var/run/holdfast/deadman.sock
