# What the scripts on emulated machines share. They only break things and look; everything else does Holdfast.
# shellcheck shell=bash
export VMLAB=${VMLAB:-/var/tmp/holdfast-vm}
# A script names its root before it reads this file. The root is built if it is missing, and brought up to date with VMFRESH=yes.
export VMROOT=${VMROOT:-debian12}
[ "$VMROOT" = debian12 ] && image=$VMLAB/base.ext4 || image=$VMLAB/$VMROOT/base.ext4
[ -s "$image" ] && [ -z "${VMFRESH:-}" ] || ./build.sh || exit 1
BIN=$(cd ../.. && pwd)/bin
bad=0 ends= begun=$(date +%s)
now() { date +%s.%3N; }
less() { awk -v a="$1" -v b="$2" 'BEGIN {printf "%.1f", a - b}'; }
say() { printf '%4d s  %s\n' $(($(date +%s) - begun)) "$*"; }
ok() { say "ok    $*"; }
fail() { say "FAIL  $*"; bad=1; }
give_up() {
  fail "$*"
  on 1 'clmgr query events | tail -25'
  for n in 1 2; do on $n "{ cat /var/log/clstrmgrd.log || journalctl -u holdfast -u holdfast-deadman; } 2>/dev/null | tail -40 | cut -c1-400"; done
  for n in 1 2; do # the reason for a reset is in what the daemons have said before it
    on $n 'cat /var/log/holdfast/log/clstrmgr.debug; journalctl -o short-precise' >"$VMLAB/n$n.log" 2>&1 && say "the log of n$n is $VMLAB/n$n.log"
  done
  [ -z "${ends:-}" ] || verdict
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
    sleep "${PACE:-0.5}"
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
setsid nice -n -10 bash -c 'while :; do /prog/clstrmgrd --config /etc/holdfast/node.yaml; sleep 0.2; done' </dev/null >>/var/log/clstrmgrd.log 2>&1 & # as systemd would
X" || give_up "machine $n cannot be set up"
  done
  for n in 1 2; do on $n sync; done # a crash may come soon
  ok "two machines: $(on 1 'echo Linux $(uname -r), $(lvm version | sed -n "s/ *LVM version: *//p")')"
}

# The following is for the roots that are servers.

# each COMMAND: on n1 and n2 at once. It fails if one of them does.
each() {
  local first status=0
  on 1 "$1" &
  first=$!
  on 2 "$1" || status=$?
  wait $first && return $status
}

# step N COMMAND: types the command on machine N, or on both for "each". The script ends if it fails.
step() {
  local out
  if [ "$1" = each ]; then out=$(T=300 each "$2" 2>&1); else out=$(T=300 on "$1" "$2" 2>&1); fi || give_up "$1: $2: $out"
}

# group_on GROUP N: node N says that the group is online there.
group_on() { on "$2" "clRGinfo -s | grep -q '^$1:ONLINE:n$2'"; }
# all_is_well [N]
all_is_well() { on "${1:-1}" 'clmgr check | grep -q "All is well"'; }

# writer FILE: the application "app" of both servers. It appends its node's name to the file, and to /root/app/starts at each start.
writer() {
  step each "cd /root/app && : >starts && cat >start <<'X' && cat >stop <<'X' && chmod 755 start stop && sync
#!/bin/bash
echo \$HOSTNAME >>/root/app/starts
setsid bash -c 'while echo \$HOSTNAME >>$1 && sync $1; do sleep 1; done' </dev/null >/dev/null 2>&1 &
echo \$! >/run/writer.pid
X
#!/bin/bash
[ -s /run/writer.pid ] || exit 0
pid=\$(cat /run/writer.pid) && rm /run/writer.pid
kill -9 -- -\$pid 2>/dev/null
for _ in {1..100}; do kill -0 \$pid 2>/dev/null || break; sleep 0.1; done
X"
}
# written_by N FILE NAMES: the writers took turns in this order. Two that write at once would alternate.
written_by() { [ "$(on "$1" "tr -d '\0' <$2 | uniq | xargs")" = "$3" ]; }

# verdict: the last line of a script.
verdict() {
  if [ $bad = 0 ]; then say PASS; else say FAIL; fi
  exit $bad
}

# servers [DISK,...]: starts n1 and n2 with these disks as /dev/disk/by-id/virtio-DISK, and powers them off when the script ends, unless
# KEEP is set. /prog has Holdfast's packages from PACKAGES (dist/), and the files that EXTRA lists.
servers() {
  local prog=$VMLAB/prog architecture=amd64 name deb first
  [ "$VMROOT" != power ] || architecture=ppc64el
  export VMBOOT=${VMBOOT:-400}
  PACE=${PACE:-2} # each question takes processor time from the daemons
  ./vm down
  if [ -z "${KEEP:-}" ]; then trap './vm down' EXIT && trap 'exit 1' INT TERM && ends=yes; fi
  rm -rf "$prog" && mkdir -p "$prog" "$VMLAB/disks"
  for name in holdfast holdfast-client; do
    deb=$(ls -t "${PACKAGES:-../../dist}/$name"_*_$architecture.deb | head -1)
    cp "$deb" "$prog" || { fail "there is no package $name. Run: make packages FORMATS=deb PACKAGE_PLATFORMS=${architecture/el/le}" && exit 1; }
  done
  # shellcheck disable=SC2086 # a list
  [ -z "${EXTRA:-}" ] || cp -r $EXTRA "$prog"
  rm -f "$VMLAB/disks/prog.raw" && mke2fs -q -t ext4 -b 4096 -O ^has_journal -d "$prog" "$VMLAB/disks/prog.raw" 512M >/dev/null
  ./vm net || exit 1
  ./vm start 1 "prog${1:+,$1}" &
  first=$!
  ./vm start 2 "prog${1:+,$1}" && wait $first || give_up "the machines do not start"
  each "mkdir -p /prog /root/app && echo '/dev/vdb /prog ext4 ro 0 0' >>/etc/fstab && mount /prog 2>/dev/null" || give_up "the packages are not there"
  ok "two machines: $(on 1 'echo Debian $(cat /etc/debian_version), Linux $(uname -rm)')"
}

# install_holdfast [no]: installs the packages on both servers, and enables and starts the daemons unless the argument is "no".
install_holdfast() {
  local out
  out=$(T=400 each 'dpkg -i /prog/holdfast*.deb' 2>&1) || give_up "the packages cannot be installed: $out"
  [ "${1:-}" = no ] || out=$(T=200 each 'systemctl enable --now holdfast-deadman holdfast' 2>&1) || give_up "the daemons do not start: $out"
  each sync # a crash may come soon
  ok "Holdfast's packages are installed"
}

# iscsi DISK,...: both servers log in to these disks over both networks, now and at each boot. multipathd is the caller's to start.
iscsi() {
  local out
  ./vm target "$1" || give_up "there are no iSCSI disks"
  out=$(T=200 each "sed -i 's/^node.startup = manual/node.startup = automatic/' /etc/iscsi/iscsid.conf && systemctl enable iscsid open-iscsi &&
    systemctl start iscsid && for net in 0 1; do iscsiadm -m node -o new -T iqn.2026-01.holdfast:disks -p 10.9.\$net.254 || exit; done &&
    systemctl start open-iscsi && udevadm settle && [ \$(iscsiadm -m session | wc -l) = 2 ] && sync" 2>&1) || give_up "the login fails: $out"
  ok "both machines have two iSCSI paths"
}
# wwid N: the name of the Nth of those disks, as in /dev/mapper/WWID and /dev/disk/by-id/scsi-WWID.
wwid() { printf '360000000000000000e0000000001%04x' "$1"; }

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
