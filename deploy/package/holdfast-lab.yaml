# The laboratory, for nfpm: clusters of namespaces on one machine, with the programs that are installed.
# build.sh adds what all packages have.
name: holdfast-lab
description: |
  High-availability cluster manager, a cluster on one machine to try and break
  cllab starts the nodes of a cluster as namespaces of this machine, and
  crashes, cuts and pauses them.
overrides:
  deb: {depends: ["holdfast (= ${PACKAGE_VERSION})"]}
  rpm: {depends: ["holdfast = ${PACKAGE_VERSION}"]}
contents:
  # It takes the daemons from the directory in which it lies.
  - {src: ${BIN}/cllab, dst: /usr/lib/holdfast-lab/cllab, file_info: {mode: 0755}}
  - {src: ../lib/holdfast-lab/cllab, dst: /usr/bin/cllab, type: symlink}
  - {src: cllab, dst: /usr/lib/holdfast-lab/fence_cllab, type: symlink}
  - {src: cllab, dst: /usr/lib/holdfast-lab/fence_cllab_disks, type: symlink}
  - {src: ../../sbin/clstrmgrd, dst: /usr/lib/holdfast-lab/clstrmgrd, type: symlink}
  - {src: ../../sbin/cldeadman, dst: /usr/lib/holdfast-lab/cldeadman, type: symlink}
  - {src: ../../bin/clmgr, dst: /usr/lib/holdfast-lab/clmgr, type: symlink}
  - {src: ../../bin/clstat, dst: /usr/lib/holdfast-lab/clstat, type: symlink}
  - {dst: /usr/lib/holdfast-lab, type: dir, file_info: {mode: 0755}}
  - {src: deploy/man/cllab.1, dst: /usr/share/man/man1/cllab.1, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast-lab, type: dir, file_info: {mode: 0755}}
