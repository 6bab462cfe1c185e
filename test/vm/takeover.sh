#!/bin/bash
# A resource group with a real LVM volume group, ext4 and xfs on it, and an application that writes to both, on two emulated machines with
# shared disks, a repository volume and a watchdog device each: moved, crashed by the watchdog, isolated, taken by hand, and with a disk lost.
# The script only breaks things and looks; everything else does Holdfast. Exit status 0: all was as it must be.
#
#   make vm          builds what is missing below VMLAB (/var/tmp/holdfast-vm), and runs this
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. ./lib.sh
holds() { [ "$1" -ge 1 ] && on "$1" "clRGinfo | grep -q 'ONLINE *n$1' && grep -q ' /data/a ext4' /proc/mounts && grep -q ' /data/b xfs' /proc/mounts && pgrep -f ^writer >/dev/null"; }
free() { on "$1" "! grep -q ' /data/' /proc/mounts && ! ls /dev/mapper/datavg-* && ! pgrep -f ^writer >/dev/null"; }
label() { on "$1" "vgs --foreign --noheadings -o vg_systemid datavg 2>/dev/null | tr -d ' \n'"; }
# The writers' order: each machine's name once for each time that it took over. Two that write at once would alternate.
writers() { on "$1" "cut -d' ' -f2 /data/$2/log | uniq | tr '\n' ' '"; }
# only NODE: everything is there, and nothing on the other.
only() {
  holds "$1" || fail "not all is on n$1"
  free $((3 - $1)) >/dev/null 2>&1 && ok "n$1 has all of it, n$((3 - $1)) nothing" || fail "something is on n$((3 - $1)) too"
  order="$order$(printf 'n%d ' "$1")"
  sleep 1
  is "$(writers "$1" a)" "$order" "the file system a was written to by ${order}in turn"
  is "$(writers "$1" b)" "$order" "the file system b was written to by ${order}in turn"
}
order=

application() {
  for n in 1 2; do
    on $n "cat >/root/app/start <<'X' && cat >/root/app/stop <<'X' && chmod 755 /root/app/*
#!/bin/bash
exec setsid bash -c 'exec -a writer bash -c \"while :; do for d in a b; do echo \\\$(date +%s.%N) \\\$(uname -n) >>/data/\\\$d/log; sync /data/\\\$d/log; done; sleep 0.2; done\"' </dev/null >/dev/null 2>&1 &
X
#!/bin/bash
pkill -f ^writer; sleep 0.2; pkill -9 -f ^writer; true
X
sync" || give_up "the application cannot be put on n$n"
  done
}

storage() {
  on 1 'vgcreate -qq datavg /dev/vdc /dev/vdd && lvcreate -qq -y -l 100%PVS -n lva datavg /dev/vdc && lvcreate -qq -y -l 100%PVS -n lvb datavg /dev/vdd &&
    mkfs.ext4 -q /dev/datavg/lva && mkfs.xfs -q /dev/datavg/lvb && vgchange -qq -an datavg' || give_up "the volume group cannot be made"
  is "$(label 1)" n1 "the volume group is n1's, made there"
}

move() { T=120 on 1 "clmgr move resource_group rg NODE=n$1" >/dev/null || fail "the move to n$1 failed"; }

./vm disk data1 200M && ./vm disk data2 400M && ./vm disk repo 64M
machines data1,data2,repo
application
storage
cluster careful /dev/vde <<X
volume_groups: [{name: datavg}]
file_systems: [{name: a, device: /dev/datavg/lva, mount_point: /data/a, type: ext4}, {name: b, device: /dev/datavg/lvb, mount_point: /data/b, type: xfs}]
resource_groups: [{name: rg, nodes: [n1, n2], fallback: NFB, service_ips: [svc], volume_groups: [datavg], file_systems: [a, b], applications: [app]}]
X
say "--- the group is online on n1"
only 1
on 2 'vgchange -ay datavg' >/dev/null 2>&1
is $? 5 "LVM on n2 refuses to activate n1's volume group"

say "--- a planned move"
move 2
is "$(label 2)" n2 "the volume group is n2's"
is "$(on 2 'vgs --noheadings -o vg_autoactivation datavg | tr -d " \n"')" "" "it is never activated at boot"
only 2

say "--- n2's daemons are stopped, its application goes on writing: only the watchdog device ends that"
stopped=$(now)
on 2 'pkill -STOP clstrmgrd; pkill -STOP cldeadman'
await 120 "n1 has taken over" holds 1
say "      $(less "$(now)" "$stopped") s after the daemons were stopped"
[ "$(./vm resets 2)" -ge 1 ] && ok "n2 was reset before" || fail "n2 was not reset"
on 1 'clmgr -a SENTENCE query events | grep SENTENCE | tail -12' | grep -Eq 'node n2 is dead: proof (time|boot)' && ok "n1 waited for the proof that n2 is gone" || fail "there is no proof of n2's end"
is "$(label 1)" n1 "the volume group is n1's"
./vm wait 2 120
await 120 "n2 is back" on 1 'clmgr query node n2 | grep -q STATE=.*NORMAL'
only 1

say "--- both cables of n2 are pulled: it hands over through the repository volume"
move 2
only 2
resets=$(./vm resets 2)
./vm link 2 0 off && ./vm link 2 1 off
await 120 "n1 has taken over" holds 1
is "$(./vm resets 2)" "$resets" "n2 was not reset"
./vm link 2 0 on && ./vm link 2 1 on
await 120 "n2 is back" on 1 'clmgr query node n2 | grep -q STATE=.*NORMAL'
only 1

say "--- the group is offline, and an administrator takes the volume group on n2 by hand"
T=120 on 1 'clmgr offline resource_group rg' >/dev/null || fail "the group does not go offline"
on 2 "vgchange -qq --yes --config 'local/extra_system_ids=[\"n1\"]' --systemid n2 datavg && vgchange -qq -ay datavg" || fail "by hand it does not work"
T=120 on 1 'clmgr online resource_group rg NODE=n1' >/dev/null 2>&1
on 1 'clmgr query events | tail -12' | grep -q "has the system id of node n2, which is up and has not released it" && ok "n1 does not take it while it is active on n2" ||
  fail "nothing says why n1 does not take it"
on 1 '! ls /dev/mapper/datavg-*' >/dev/null 2>&1 && ok "nothing is active on n1" || fail "it is active on n1"
T=120 on 1 'clmgr online resource_group rg NODE=n2' >/dev/null 2>&1
await 60 "it is online on n2, where it is" holds 2
only 2

say "--- n2 loses the disk of the file system b"
on 2 'echo $(basename "$(readlink -f /sys/block/vdd/device/..)") >/sys/bus/pci/drivers/virtio-pci/unbind' || fail "the disk does not go"
await 120 "n1 has taken over" holds 1
on 1 'clmgr query events | tail -12' | grep -q 'vg_lost .*without 1 disk .* the logical volumes lvb are incomplete; its group moves' && ok "the history says why" ||
  fail "the loss is not in the history"
free 2 >/dev/null 2>&1 && ok "n2 has let go of everything" || fail "something is left on n2"
order="$order$(printf 'n1 ')"
is "$(writers 1 a)" "$order" "the file system a was written to by ${order}in turn"

say "--- in the end the file systems are whole"
T=120 on 1 'clmgr offline resource_group rg' >/dev/null || fail "the group does not go offline"
on 1 'vgchange -qq -ay datavg && fsck.ext4 -fn /dev/datavg/lva && xfs_repair -n /dev/datavg/lvb; s=$?; vgchange -qq -an datavg; exit $s' >/dev/null 2>&1
is $? 0 "fsck.ext4 and xfs_repair find nothing"
./vm down
[ $bad = 0 ] && say "all of it was as it must be"
exit $bad
