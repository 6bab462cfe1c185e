# The server package, for nfpm: what a node of the cluster needs.
# build.sh adds what all packages have.
name: holdfast
description: |
  High-availability cluster manager, the node's part
  Keeps resource groups (service addresses, file systems, applications)
  running on exactly one node of a cluster, and moves them when a node, a
  network or an application fails.
overrides:
  deb: {depends: ["holdfast-client (= ${PACKAGE_VERSION})"], recommends: [fence-agents], suggests: [resource-agents]}
  rpm: {depends: ["holdfast-client = ${PACKAGE_VERSION}"], recommends: [fence-agents], suggests: [resource-agents]}
contents:
  - {src: ${BIN}/clstrmgrd, dst: /usr/sbin/clstrmgrd, file_info: {mode: 0755}}
  - {src: ${BIN}/cldeadman, dst: /usr/sbin/cldeadman, file_info: {mode: 0755}}
  - {src: ${BIN}/clworker, dst: /usr/sbin/clworker, file_info: {mode: 0755}}
  - {src: ${BIN}/clsnmp, dst: /usr/sbin/clsnmp, file_info: {mode: 0755}}
  - {src: ${BIN}/fence_powervs, dst: /usr/sbin/fence_powervs, file_info: {mode: 0755}}
  - {src: deploy/fence/fence_hmc, dst: /usr/sbin/fence_hmc, file_info: {mode: 0755}}
  - {src: deploy/systemd/holdfast.service, dst: /usr/lib/systemd/system/holdfast.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-deadman.service, dst: /usr/lib/systemd/system/holdfast-deadman.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-services.service, dst: /usr/lib/systemd/system/holdfast-services.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-shutdown.service, dst: /usr/lib/systemd/system/holdfast-shutdown.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-prerequisites.target, dst: /usr/lib/systemd/system/holdfast-prerequisites.target, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-softdog.service, dst: /usr/lib/systemd/system/holdfast-softdog.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-snmp.service, dst: /usr/lib/systemd/system/holdfast-snmp.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/holdfast-witness@.service, dst: /usr/lib/systemd/system/holdfast-witness@.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/session.conf, dst: /usr/lib/systemd/system/session-.scope.d/50-holdfast.conf, file_info: {mode: 0644}}
  # SELinux labels what is below /usr/lib as a library, which would run in systemd's own domain. Units that administrators
  # have copied still name that path.
  - {src: deploy/systemd/holdfast-services, dst: /usr/libexec/holdfast/holdfast-services, file_info: {mode: 0755}}
  - {src: ../../libexec/holdfast/holdfast-services, dst: /usr/lib/holdfast/holdfast-services, type: symlink}
  - {dst: /usr/libexec/holdfast/types, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/libexec/holdfast/types/nfs_state, type: dir, file_info: {mode: 0755}}
  - {src: deploy/examples/types/nfs_state/type.yaml, dst: /usr/libexec/holdfast/types/nfs_state/type.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/types/nfs_state/start, dst: /usr/libexec/holdfast/types/nfs_state/start, file_info: {mode: 0755}}
  - {src: deploy/examples/types/nfs_state/stop, dst: /usr/libexec/holdfast/types/nfs_state/stop, file_info: {mode: 0755}}
  - {src: deploy/examples/types/nfs_state/monitor, dst: /usr/libexec/holdfast/types/nfs_state/monitor, file_info: {mode: 0755}}
  - {src: deploy/examples/types/nfs_state/validate, dst: /usr/libexec/holdfast/types/nfs_state/validate, file_info: {mode: 0755}}
  - {src: deploy/package/holdfast.default, dst: /etc/default/holdfast, type: "config|noreplace", file_info: {mode: 0644}}
  - {dst: /etc/holdfast, type: dir, file_info: {mode: 0755}}
  # rpm removes the directories that a package names, and no others.
  - {dst: /usr/lib/holdfast, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/libexec/holdfast, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/lib/systemd/system/session-.scope.d, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/holdfast, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/holdfast/examples, type: dir, file_info: {mode: 0755}}
  - {src: deploy/examples/node.yaml, dst: /usr/share/doc/holdfast/examples/node.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/cluster.yaml, dst: /usr/share/doc/holdfast/examples/cluster.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/haproxy.yaml, dst: /usr/share/doc/holdfast/examples/haproxy.yaml, file_info: {mode: 0644}}
  - {src: deploy/examples/types, dst: /usr/share/doc/holdfast/examples/types, type: tree}
  - {dst: /usr/share/doc/holdfast/examples/notify, type: dir, file_info: {mode: 0755}}
  - {src: deploy/examples/notify/syslog, dst: /usr/share/doc/holdfast/examples/notify/syslog, file_info: {mode: 0755}}
  - {src: deploy/examples/notify/snmptrap, dst: /usr/share/doc/holdfast/examples/notify/snmptrap, file_info: {mode: 0755}}
  - {src: deploy/examples/notify/icinga, dst: /usr/share/doc/holdfast/examples/notify/icinga, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/holdfast/examples/events, type: dir, file_info: {mode: 0755}}
  - {src: deploy/examples/events/nsupdate, dst: /usr/share/doc/holdfast/examples/events/nsupdate, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/holdfast/snmp, type: dir, file_info: {mode: 0755}}
  - {src: deploy/snmp/RISC6000CLSMUXPD-MIB.txt, dst: /usr/share/doc/holdfast/snmp/RISC6000CLSMUXPD-MIB.txt, file_info: {mode: 0644}}
  - {src: deploy/snmp/RISC6000CLSMUXPD-MIB.defs, dst: /usr/share/doc/holdfast/snmp/RISC6000CLSMUXPD-MIB.defs, file_info: {mode: 0644}}
  - {src: deploy/prometheus/holdfast.rules.yml, dst: /usr/share/doc/holdfast/examples/holdfast.rules.yml, file_info: {mode: 0644}}
  - {src: deploy/zabbix/holdfast.yaml, dst: /usr/share/doc/holdfast/examples/zabbix.yaml, file_info: {mode: 0644}}
  - {src: deploy/grafana/holdfast.json, dst: /usr/share/doc/holdfast/examples/grafana.json, file_info: {mode: 0644}}
  - {dst: /usr/lib/firewalld, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/lib/firewalld/services, type: dir, file_info: {mode: 0755}}
  - {src: deploy/package/firewalld/holdfast.xml, dst: /usr/lib/firewalld/services/holdfast.xml, file_info: {mode: 0644}}
  - {src: deploy/package/selinux/holdfast-monitoring.cil, dst: /usr/share/holdfast/holdfast-monitoring.cil, file_info: {mode: 0644}}
  - {src: "${WORK}/sbom.cdx.json", dst: /usr/share/doc/holdfast/sbom.cdx.json, file_info: {mode: 0644}}
  # As plain text, because its links lead into the source tree.
  - {src: CHANGELOG.md, dst: /usr/share/doc/holdfast/changelog, file_info: {mode: 0644}}
  - {src: "docs/*.md", dst: /usr/share/doc/holdfast/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/guides, type: dir, file_info: {mode: 0755}}
  - {src: "docs/guides/*.md", dst: /usr/share/doc/holdfast/guides/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/guides/recipes, type: dir, file_info: {mode: 0755}}
  - {src: "docs/guides/recipes/*.md", dst: /usr/share/doc/holdfast/guides/recipes/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/tasks, type: dir, file_info: {mode: 0755}}
  - {src: "docs/tasks/*.md", dst: /usr/share/doc/holdfast/tasks/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/reference, type: dir, file_info: {mode: 0755}}
  - {src: "docs/reference/*.md", dst: /usr/share/doc/holdfast/reference/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/pictures, type: dir, file_info: {mode: 0755}}
  - {src: "docs/pictures/*.png", dst: /usr/share/doc/holdfast/pictures/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/design, type: dir, file_info: {mode: 0755}}
  - {src: "docs/design/*.md", dst: /usr/share/doc/holdfast/design/, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast/releases, type: dir, file_info: {mode: 0755}}
  - {src: "docs/releases/*.md", dst: /usr/share/doc/holdfast/releases/, file_info: {mode: 0644}}
  - {src: pkg/daemon/apiserver/openapi.json, dst: /usr/share/doc/holdfast/openapi.json, file_info: {mode: 0644}}
  - {src: "deploy/man/*.8", dst: /usr/share/man/man8/, file_info: {mode: 0644}}
  - {src: "deploy/man/*.5", dst: /usr/share/man/man5/, file_info: {mode: 0644}}
  # Released programs and units name these paths. A cluster can still have such nodes, and administrators keep copies of units.
  - {src: guides/aix-first-run.md, dst: /usr/share/doc/holdfast/aix-first-run.md, type: symlink}
  - {src: reference/all-is-well.md, dst: /usr/share/doc/holdfast/all-is-well.md, type: symlink}
  - {src: reference/clmgr.md, dst: /usr/share/doc/holdfast/clmgr.md, type: symlink}
  - {src: tasks/clsmit.md, dst: /usr/share/doc/holdfast/clsmit.md, type: symlink}
  - {src: tasks/console.md, dst: /usr/share/doc/holdfast/console.md, type: symlink}
  - {src: tasks/drill.md, dst: /usr/share/doc/holdfast/drill.md, type: symlink}
  - {src: tasks/events.md, dst: /usr/share/doc/holdfast/events.md, type: symlink}
  - {src: tasks/fencing.md, dst: /usr/share/doc/holdfast/fencing.md, type: symlink}
  - {src: guides/getting-started.md, dst: /usr/share/doc/holdfast/getting-started.md, type: symlink}
  - {src: tasks/import.md, dst: /usr/share/doc/holdfast/import.md, type: symlink}
  - {src: tasks/locks.md, dst: /usr/share/doc/holdfast/locks.md, type: symlink}
  - {src: guides/migration.md, dst: /usr/share/doc/holdfast/migration.md, type: symlink}
  - {src: tasks/monitoring.md, dst: /usr/share/doc/holdfast/monitoring.md, type: symlink}
  - {src: guides/move-from-pacemaker.md, dst: /usr/share/doc/holdfast/move-from-pacemaker.md, type: symlink}
  - {src: tasks/networks.md, dst: /usr/share/doc/holdfast/networks.md, type: symlink}
  - {src: tasks/nfs.md, dst: /usr/share/doc/holdfast/nfs.md, type: symlink}
  - {src: tasks/nim.md, dst: /usr/share/doc/holdfast/nim.md, type: symlink}
  - {src: guides/no-shared-disk.md, dst: /usr/share/doc/holdfast/no-shared-disk.md, type: symlink}
  - {src: tasks/notifications.md, dst: /usr/share/doc/holdfast/notifications.md, type: symlink}
  - {src: tasks/operations.md, dst: /usr/share/doc/holdfast/operations.md, type: symlink}
  - {src: reference/output.md, dst: /usr/share/doc/holdfast/output.md, type: symlink}
  - {src: tasks/powervs.md, dst: /usr/share/doc/holdfast/powervs.md, type: symlink}
  - {src: tasks/recovery.md, dst: /usr/share/doc/holdfast/recovery.md, type: symlink}
  - {src: tasks/remove.md, dst: /usr/share/doc/holdfast/remove.md, type: symlink}
  - {src: tasks/replicated-data.md, dst: /usr/share/doc/holdfast/replicated-data.md, type: symlink}
  - {src: tasks/resource-types.md, dst: /usr/share/doc/holdfast/resource-types.md, type: symlink}
  - {src: reference/security.md, dst: /usr/share/doc/holdfast/security.md, type: symlink}
  - {src: tasks/snmp.md, dst: /usr/share/doc/holdfast/snmp.md, type: symlink}
  - {src: tasks/storage.md, dst: /usr/share/doc/holdfast/storage.md, type: symlink}
  - {src: reference/timing.md, dst: /usr/share/doc/holdfast/timing.md, type: symlink}
  - {src: guides/two-nodes.md, dst: /usr/share/doc/holdfast/two-nodes.md, type: symlink}
  - {src: tasks/witness.md, dst: /usr/share/doc/holdfast/witness.md, type: symlink}
  - {src: tasks/recovery.md, dst: /usr/share/doc/holdfast/break-glass.md, type: symlink}
  - {dst: /usr/share/doc/holdfast/recipes, type: dir, file_info: {mode: 0755}}
  - {src: ../guides/recipes/mirrored-disk.md, dst: /usr/share/doc/holdfast/recipes/mirrored-disk.md, type: symlink}
scripts:
  preinstall: deploy/package/preinstall
  postinstall: deploy/package/postinstall
  preremove: deploy/package/preremove
  postremove: deploy/package/postremove
