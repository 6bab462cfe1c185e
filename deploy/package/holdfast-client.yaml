# The client package, for nfpm: the commands, which need no cluster on the machine.
# build.sh adds what all packages have.
name: holdfast-client
description: |
  High-availability cluster manager, the commands
  clmgr administers a Holdfast cluster, and clstat watches it. clRGinfo and
  others print what their namesakes in PowerHA print.
contents:
  - {src: ${BIN}/clmgr, dst: /usr/bin/clmgr, file_info: {mode: 0755}}
  - {src: ${BIN}/clstat, dst: /usr/bin/clstat, file_info: {mode: 0755}}
${LINKS}
  - src: deploy/systemd/holdfast-console.service
    dst: /usr/lib/systemd/system/holdfast-console.service
    file_info: {mode: 0644}
  - {src: "docs/man/*.1", dst: /usr/share/man/man1/, file_info: {mode: 0644}}
  - {src: deploy/man/clstat.1, dst: /usr/share/man/man1/clstat.1, file_info: {mode: 0644}}
  - {src: deploy/completion/clmgr.bash, dst: /usr/share/bash-completion/completions/clmgr, file_info: {mode: 0644}}
  - {src: deploy/completion/_clmgr, dst: /usr/share/zsh/vendor-completions/_clmgr, file_info: {mode: 0644}, packager: deb}
  - {src: deploy/completion/_clmgr, dst: /usr/share/zsh/site-functions/_clmgr, file_info: {mode: 0644}, packager: rpm}
  - {dst: /usr/share/doc/holdfast-client, type: dir, file_info: {mode: 0755}}
  - {src: deploy/completion/clmgr.ksh, dst: /usr/share/doc/holdfast-client/clmgr.ksh, file_info: {mode: 0644}}
  - {src: "${WORK}/third-party-licenses", dst: /usr/share/doc/holdfast-client/third-party-licenses, file_info: {mode: 0644}}
  - {dst: /usr/share/holdfast, type: dir, file_info: {mode: 0755}}
  - {src: docs/reference/cluster.schema.json, dst: /usr/share/holdfast/cluster.schema.json, file_info: {mode: 0644}}
scripts:
  preinstall: deploy/package/preinstall
  postinstall: deploy/package/client-postinstall
  preremove: deploy/package/client-preremove
