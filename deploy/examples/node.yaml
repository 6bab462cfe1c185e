# /etc/holdfast/node.yaml: the settings of this machine. Every key has a default, so the file may be short, empty or missing.
# Check a changed file with: clstrmgrd --check

# The node's name in the cluster. Left out: the one under which it created or joined the cluster.
name: node1

# What must survive a reboot: the node's identity, the cluster's log, and which groups this node must not start again. Leave it
# out of images and backups that are restored elsewhere: a node that comes back with an old state is quarantined.
state_dir: /var/lib/holdfast

# Sockets and marks of this boot.
run_dir: /run/holdfast

# Logs, in PowerHA's layout below it.
log_dir: /var/log/holdfast

# Between agents, over TLS. All nodes use the same.
port: 6191

# Gossip between agents, TCP and UDP, encrypted.
gossip_port: 6192
voter_port: 6194          # TCP, of the repository voter; and the port after it while a volume is being replaced

# The address that Prometheus asks for metrics. off: there is none.
metrics: 127.0.0.1:6193

# The addresses of this machine on which the cluster's port and the repository's listen. Left out: all of them.
# listen: [10.1.1.1, 10.2.2.1]

# The only directories whose programs the cluster may run on this node. Left out: all programs that only root can change.
# programs: [/opt/holdfast/scripts, /usr/lib/ocf, /usr/sbin]

# A file whose content changes with each boot. Left out: the system's own boot id.
# boot_id_file: /run/boot_id

# debug, info, warn or error.
log_level: info

# Also send the audit records (who changed what) to the system's log. With systemd, read them with: journalctl -t holdfast-audit
# audit: syslog

# The system whose commands manage addresses, volume groups and file systems: linux or aix. Left out: this machine's own.
# system: aix

# With system: aix, the only directory that is searched for its commands. Left out: where AIX has them.
# command_dir: /opt/holdfast/commands
# On AIX, how many partitions of a stale mirror are copied at once, from 1 to 32.
# sync_partitions: 4
# Only for the self-test: the nodes of the cluster share 127.0.0.1.
# loopback: true

# Who may use this node's socket besides root: users, or %groups as in sudoers. Each role includes the ones before it.
access:
  view: [everyone]       # see everything but secrets
  operate: ["%holdfast"] # move, start, stop, clear, verify
  # admin: [alice]       # change the cluster; admin is root on all nodes. Left out: only root
  # command: [alice]     # run commands on all nodes as root (clcmd), where the cluster has FREE_COMMANDS=yes. Left out: only root

# What resets this node when its lease has run out. These must agree with the deadman's own arguments (its systemd unit).
deadman:
  # watchdog  a device that resets the machine by itself. Only with it does the silence of this node prove that it is dead
  # reboot    the deadman asks the kernel to reboot. Silence proves nothing, so the cluster needs a fence device
  # halt      the same on AIX
  # lab       the watchdog of a lab on one machine
  # none      nothing: only to try a cluster of one node
  backend: watchdog
  device: /dev/watchdog
  socket: /run/holdfast/deadman.sock
  # Left out: as in the cluster's timing profile.
  # watchdog_timeout: 5s
