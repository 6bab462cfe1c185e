# The laboratory, for nfpm (`make packages`): clusters of namespaces on one machine, with the programs that are installed.
name: holdfast-lab
arch: ${ARCH}
platform: linux
version: ${PACKAGE_VERSION}
section: admin
priority: optional
maintainer: Holdfast developers
vendor: Holdfast
homepage: https://github.com/holdfast-ha/holdfast
license: Apache-2.0
rpm: {buildhost: holdfast} # else two builds differ
description: |
  High-availability cluster manager, a cluster on one machine to try and to break
  cllab starts the nodes of a cluster as namespaces of this machine, and crashes, cuts and pauses them.
overrides:
  deb: {depends: ["holdfast (= ${PACKAGE_VERSION})"]}
  rpm: {depends: ["holdfast = ${PACKAGE_VERSION}"]}
contents:
  # It takes the daemons from the directory in which it lies.
  - {src: ${BIN}/cllab, dst: /usr/lib/holdfast-lab/cllab, file_info: {mode: 0755}}
  - {src: /usr/lib/holdfast-lab/cllab, dst: /usr/bin/cllab, type: symlink}
  - {src: cllab, dst: /usr/lib/holdfast-lab/fence_cllab, type: symlink}
  - {src: cllab, dst: /usr/lib/holdfast-lab/fence_cllab_disks, type: symlink}
  - {src: /usr/sbin/clstrmgrd, dst: /usr/lib/holdfast-lab/clstrmgrd, type: symlink}
  - {src: /usr/sbin/cldeadman, dst: /usr/lib/holdfast-lab/cldeadman, type: symlink}
  - {src: /usr/bin/clmgr, dst: /usr/lib/holdfast-lab/clmgr, type: symlink}
  - {src: /usr/bin/clstat, dst: /usr/lib/holdfast-lab/clstat, type: symlink}
  - {dst: /usr/lib/holdfast-lab, type: dir, file_info: {mode: 0755}}
  - {src: deploy/man/cllab.1, dst: /usr/share/man/man1/cllab.1, file_info: {mode: 0644}}
  - {dst: /usr/share/doc/holdfast-lab, type: dir, file_info: {mode: 0755}}
  - {src: LICENSE, dst: /usr/share/doc/holdfast-lab/copyright, file_info: {mode: 0644}}
