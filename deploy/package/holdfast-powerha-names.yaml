# For nfpm: the names under which scripts and monitoring for PowerHA look for its tools.
# build.sh adds what all packages have.
name: holdfast-powerha-names
description: |
  High-availability cluster manager, the tools under PowerHA's names
  Links below /usr/es/sbin/cluster to the commands of Holdfast, and an lssrc
  that answers for clstrmgrES: for scripts and monitoring that were written
  for PowerHA.
depends:
  - holdfast-client
contents:
  - {src: /usr/bin/clstat, dst: /usr/es/sbin/cluster/clstat, type: symlink}
  - {src: /usr/bin/clstat, dst: /usr/es/sbin/cluster/utilities/clstat, type: symlink}
  - {src: /usr/bin/clmgr, dst: /usr/es/sbin/cluster/utilities/clmgr, type: symlink}
  - {src: /var/lib/holdfast/snapshots, dst: /usr/es/sbin/cluster/snapshots, type: symlink}
${POWERHA_LINKS}
  - {src: clmgr, dst: /usr/bin/lssrc, type: symlink}
  # rpm removes the directories that a package names, and no others.
  - {dst: /usr/es, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin/cluster, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin/cluster/utilities, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin/cluster/sbin, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin/cluster/cspoc, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/es/sbin/cluster/etc, type: dir, file_info: {mode: 0755}}
  - {dst: /usr/share/doc/holdfast-powerha-names, type: dir, file_info: {mode: 0755}}
