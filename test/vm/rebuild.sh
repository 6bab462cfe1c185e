#!/bin/bash
# Three emulated machines keep each other's images. n3 loses power and its system disk, twice. The real ReaR brings it back:
# from the rescue ISO, and then over the network from a survivor onto a new disk. A shared disk of exactly the same size has
# the system disk's old name meanwhile, and must not change. A client asks the service on n1 all the time.
# Exit status 0: all was as it must be.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1
. ./lib.sh
DISKS=$VMLAB/disks CONSOLE=$VMLAB/run/3.console ISO=$VMLAB/run/n3.iso
outside() { ip netns exec "${VMNS:-holdfast-vm}" "$@"; }
digest() { sha256sum <"$DISKS/$1.raw"; }
off() { ! ./vm alive "$1"; }
code() { grep -aom1 'CODE=[0-9a-z]*-[0-9a-z]*' "$CONSOLE"; }
all_vote() { on 1 'clmgr query cluster | grep -q "QUORUM=.yes: 3 of 3"'; }
boot_ports() { on 2 'ss -Huln "( sport = :67 or sport = :69 )"' | wc -l; }
boot_ports_are() { [ "$(boot_ports)" = "$1" ]; }

three_machines() {
  ./vm down
  ./vm disk shared 2G && ./vm disk store1 1G && ./vm disk store2 1G || exit 1
  # No signature: ReaR's own protection does not know such a disk.
  head -c 64M /dev/urandom | dd of="$DISKS/shared.raw" bs=1M seek=100 conv=notrunc status=none
  for n in 1 2; do mke2fs -q -t ext4 -O ^has_journal "$DISKS/store$n.raw" || exit 1; done
  ./bootdisk.sh 3 "$DISKS/system.raw" || exit 1
  machines store1,store2,shared 'mkdir -p /backup && mount /dev/vd$([ "$(uname -n)" = n1 ] && echo c || echo d) /backup'
  ./vm firmware 3 system,shared system && ./vm wait 3 400 || give_up "n3 does not boot from its disk"
  await 120 "n3 runs Holdfast under systemd" on 3 'systemctl is-active holdfast'
}

form_cluster() {
  local n token nodes=
  for n in 1 2 3; do nodes+="{name: n$n, addresses: {net0: 10.9.0.$n/24, net1: 10.9.1.$n/24}}, "; done
  T=90 on 1 "cat >/root/cluster.yaml <<X && clmgr add cluster FILE=/root/cluster.yaml
name: vm
nodes: [$nodes]
networks: [{name: net0}, {name: net1}]
service_ips: [{name: svc, address: 10.9.0.100, network: net0}]
resource_groups: [{name: rg, nodes: [n1, n2, n3], fallback: NFB, service_ips: [svc]}]
settings: {profile: careful}
X" >/dev/null || give_up "the cluster cannot be founded"
  for n in 2 3; do
    token=$(on 1 "clmgr add token n$n" | grep -om1 'holdfast-join-[^ ]*')
    T=90 on $n "clmgr join cluster TOKEN=$token" >/dev/null # the votes tell
  done
  await 120 "three machines vote" all_vote
  T=180 on 1 'clmgr online cluster' >/dev/null || give_up "the cluster does not start"
}

prepare() {
  on 3 'head -c 1M /dev/urandom >/root/own && sha256sum /root/own >/root/own.sha256'
  T=1800 on 1 'clmgr add store vault NODES=n1,n2 DIRECTORY=/backup && clmgr add backup system NODES=n3 &&
    clmgr start backup system' || give_up "there is no image of n3"
  ok "an image of n3"
  T=3600 on 1 'clmgr add rescue_iso n3' || give_up "there is no rescue ISO"
  on 2 sync
  debugfs -R "dump /rescue/n3.iso $ISO" "$DISKS/store2.raw" 2>/dev/null
  local files
  files=$(debugfs -R "cat /rescue/n3.initrd" "$DISKS/store2.raw" 2>/dev/null | gzip -dc | cpio --quiet -t)
  is "$(grep -E 'bin/clworker|(var/lib|etc)/holdfast/.' <<<"$files" | sed 's|.*/||')" clworker \
    "the rescue system has the program, and nothing of the node's state"
}

# lose: n3 loses power, and all that was on its disk.
lose() {
  ./vm kill 3
  ./vm disk system 2G
  await 180 "n3 is proven dead" on 1 'clmgr rebuild node n3 2>&1 | grep -q "CODE= is missing"'
}

# restore DISK [ATTRIBUTE]: from the code on the console until n3 votes again.
restore() {
  local typed
  await 600 "the console of n3 shows a code" code
  typed=$(now)
  on 1 "setsid clmgr rebuild node n3 $(code) ${2:-} </dev/null >/root/rebuild 2>&1 &"
  await 1500 "ReaR has ended, and reboots" off 3
  grep -aq "the write to the shared disk was refused" "$CONSOLE" && ok "the shared disk was write-protected" || fail "no write protection"
  ./vm firmware 3 "shared,$1" "$1" && ./vm wait 3 400 || give_up "n3 does not boot from the restored disk: see $CONSOLE"
  await 300 "n3 is a member again" on 1 'grep -q "member again" /root/rebuild'
  await 180 "n3 votes" all_vote
  say "      $(less "$(now)" "$typed") s after the code was typed"
  on 3 'sha256sum --quiet -c /root/own.sha256' && ok "its own files are back" || fail "its own files are not back"
  is "$(digest shared)" "$shared" "the shared disk is untouched"
}

from_iso() {
  say "--- from the rescue ISO"
  lose
  ./vm firmware 3 shared,system "$ISO"
  restore system
}

over_network() {
  say "--- over the network, onto a new disk"
  lose
  ./vm disk new 2G
  on 2 'setsid clmgr start network_boot n3 </dev/null >/root/netboot 2>&1 &'
  await 180 "n2 runs the boot service" boot_ports_are 2
  ./vm firmware 4 "" network
  ./vm firmware 3 shared,new network
  await 600 "the rescue system misses its disk, and takes no other" grep -aq "no disk with the serial number system" "$CONSOLE"
  is "$(outside bridge fdb show dev t40 | grep -c 52:54:00:09:00:04) $(grep -ac 'Linux version' "$VMLAB/run/4.console")" "1 0" \
    "another machine has asked too, and got no system"
  ./vm kill 4
  restore new DISK=new
  is "$(boot_ports)" 0 "the boot service is gone"
}

main() {
  three_machines
  form_cluster
  prepare
  shared=$(digest shared)
  ip netns exec "${VMNS:-holdfast-vm}" busybox ping -q -i 0.5 -w 7200 10.9.0.100 >"$VMLAB/run/client" &
  client=$!
  trap 'kill $client 2>/dev/null' EXIT
  from_iso
  over_network
  kill -INT $client && wait $client
  local sent answered
  read -r sent answered < <(awk '/transmitted/ {print $1, $4}' "$VMLAB/run/client")
  # The last question may be on its way.
  is "$((sent > 100 && sent - answered <= 1))" 1 "the client got $answered answers to $sent questions"
  is "$(on 1 'clmgr query events | grep -c rg_move_complete')" 1 "the group was started once, and never moved"
  ./vm down
  [ $bad = 0 ] && say "all of it was as it must be"
  exit $bad
}

[ "${BASH_SOURCE[0]}" != "$0" ] || main # a shell that reads this file can run single steps
