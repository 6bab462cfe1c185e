# What the scripts on emulated machines share. They only break things and look; everything else does Holdfast.
# shellcheck shell=bash
export VMLAB=${VMLAB:-/var/tmp/holdfast-vm}
BIN=$(cd ../../bin && pwd) || exit 1
bad=0 begun=$(date +%s)
now() { date +%s.%3N; }
less() { awk -v a="$1" -v b="$2" 'BEGIN {printf "%.1f", a - b}'; }
say() { printf '%4d s  %s\n' $(($(date +%s) - begun)) "$*"; }
ok() { say "ok    $*"; }
fail() { say "FAIL  $*"; bad=1; }
give_up() {
  fail "$*"
  on 1 'clmgr query events | tail -25'
  for n in 1 2; do on $n "tail -40 /var/log/clstrmgrd.log | cut -c1-400"; done
  say "the machines run on: test/vm/vm exec 1 'clmgr query cluster' looks, test/vm/vm down ends them"
  exit 1
}
on() { ./vm exec -t "${T:-60}" "$@"; }
# await SECONDS WHAT COMMAND...: until the command succeeds.
await() {
  local end=$(($(date +%s) + $1)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt $end ] || give_up "waited in vain: $what"
    sleep 0.5
  done
  ok "$what"
}
# is TEXT WANTED WHAT
is() { if [ "$1" = "$2" ]; then ok "$3"; else fail "$3: it is \"$1\" and not \"$2\""; fi; }

# machines DISK,... [COMMAND]: two machines with the product's programs on /dev/vdb and these disks after it. The command runs there at each
# boot, before the daemons. SECONDS of heartbeat= are the watchdog device's timeout. With TARGET=disk,... these
# come by iSCSI, as /dev/disk, from a third machine: QEMU's own disks know no reservations. The file EXTRA appears in /prog.
# With OWN=name, machine N also gets the disk nameN.
machines() {
  ./vm down
  if [ -n "${TARGET:-}" ]; then
    ./vm start 3 "$TARGET" && on 3 "$(cat guest/target)" || give_up "there are no iSCSI disks"
  fi
  local prog=$VMLAB/prog
  rm -rf "$prog" && mkdir -p "$prog" "$VMLAB/disks" && cp "$BIN"/{clstrmgrd,clworker,cldeadman,clmgr} "$VMLAB/vmagent" "$prog" && ln -s clmgr "$prog/clRGinfo"
  cp -r ../../deploy/examples/types "$prog/types"
  [ -z "${EXTRA:-}" ] || cp "$EXTRA" "$prog"
  rm -f "$VMLAB/disks/prog.raw" && mke2fs -q -t ext4 -O ^has_journal -d "$prog" "$VMLAB/disks/prog.raw" 192M >/dev/null
  for n in 1 2; do
    ./vm start $n "prog,$1${OWN:+,$OWN$n}" || give_up "machine $n does not start"
    T=150 on $n "mkdir -p /etc/holdfast /root/app && echo 'name: n$n' >/etc/holdfast/node.yaml && cat >/root/boot <<'X' && chmod 755 /root/boot && /root/boot
#!/bin/bash
modprobe -a dm-mod xfs && modprobe i6300esb heartbeat=${WATCHDOG:-15}
mkdir -p /prog /run/holdfast && mount -o ro /dev/vdb /prog
$([ -z "${TARGET:-}" ] || { echo "TARGETS='${TARGET//,/ }'" && cat guest/iscsi; })
${2:-}
setsid chrt -f 50 /prog/cldeadman --backend watchdog --device /dev/watchdog --socket /run/holdfast/deadman.sock --holder-socket /run/holdfast/holder.sock </dev/null >>/var/log/cldeadman.log 2>&1 &
setsid bash -c 'while :; do /prog/clstrmgrd --config /etc/holdfast/node.yaml; sleep 0.2; done' </dev/null >>/var/log/clstrmgrd.log 2>&1 & # as systemd would
X" || give_up "machine $n cannot be set up"
  done
  for n in 1 2; do on $n sync; done # a crash may come soon
  ok "two machines: $(on 1 'echo Linux $(uname -r), $(lvm version | sed -n "s/ *LVM version: *//p")')"
}

# cluster PROFILE REPOSITORY < the resources: forms it of both machines. MONITORS=name,... watch the application; TOLERANCE is in seconds.
cluster() {
  on 1 "cat >/root/cluster.yaml <<X
name: vm
nodes: [{name: n1, addresses: {net0: 10.9.0.1/24, net1: 10.9.1.1/24}}, {name: n2, addresses: {net0: 10.9.0.2/24, net1: 10.9.1.2/24}}]
networks: [{name: net0}, {name: net1}]
service_ips: [{name: svc, address: 10.9.0.100, network: net0}]
repositories: [{name: repo, device: $2}]
application_controllers: [{name: app, start_script: /root/app/start, stop_script: /root/app/stop, monitors: [${MONITORS:-}]}]
settings: {profile: $1${TOLERANCE:+, tolerance: ${TOLERANCE}s}}
$(cat)
X"
  local token
  token=$(T=90 on 1 'clmgr -o json add cluster FILE=/root/cluster.yaml 2>/dev/null' | grep -o '"token": *"[^"]*"' | cut -d'"' -f4)
  T=90 on 2 "clmgr join cluster TOKEN=$token" >/dev/null # on a slow machine it may have joined and not heard so: the votes tell
  T=90 on 1 'clmgr -f format repository repo' >/dev/null 2>&1 # it may not wait for the vote
  await 90 "both machines and the repository vote" on 1 'clmgr query cluster | grep -q "QUORUM=.yes: 3 of 3"'
  T=120 on 1 'clmgr online cluster' >/dev/null || give_up "the cluster does not start"
}
