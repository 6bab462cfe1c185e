#!/bin/bash
# Two emulated POWER machines (ppc64le, pages of 64 KiB) install the packages, and form a cluster with a repository disk. A group with a volume
# group, a file system, an address and an application is moved, and survives a crash and a hung daemon. Exit status 0: passed.
# Debian's kernel lacks pseries-wdt, so the watchdog is softdog, and a power switch on the host proves a node's end.
# TOLERANCE=SECONDS (20) is how long a busy host may hold up a machine.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
VMROOT=power
. ./lib.sh
TOLERANCE=${TOLERANCE:-20} disk=/dev/disk/by-id/virtio
has() { on "$1" "{ mountpoint -q /data && echo mount; ip -br addr | grep -qF 10.9.0.100/ && echo address; [ -e /run/writer.pid ] && echo writer; } | xargs"; }
# serves N ORDER
serves() {
  await 300 "the group is online on n$1" group_on rg "$1"
  is "$(has "$1")" "mount address writer" "n$1 has all of it"
  await 60 "the file was written by $2 in turn" written_by "$1" /data/log "$2"
  await 30 "a client reaches the address" ip netns exec "${VMNS:-holdfast-vm}" busybox ping -c 1 -W 2 10.9.0.100
}

./vm disk repo 64M && ./vm disk data 600M || exit 1
GOARCH=ppc64le CGO_ENABLED=0 ${GO:-go} test -c -o "$VMLAB/repository.test" ../../pkg/quorum/repository || exit 1
EXTRA="guest/fence $VMLAB/repository.test" servers repo,data
./vm switch on
is "$(on 1 'echo $(uname -m) $(getconf PAGESIZE)')" "ppc64le 65536" "they are POWER machines with pages of 64 KiB"
# On a disk that takes 10 ms, most forks meet a read.
step 1 'modprobe brd rd_nr=1 rd_size=32768 && modprobe dm-delay && mkfs.ext4 -q -b 4096 /dev/ram0 && mkdir /slow &&
  dmsetup create slow --table "0 65536 delay /dev/ram0 0 10" && mount /dev/mapper/slow /slow'
step 1 'TMPDIR=/slow /prog/repository.test -test.v -test.run "^TestReadsSurviveForks$" | tee /dev/stderr | grep -q "^--- PASS"'
step 1 'umount /slow && dmsetup remove slow'
ok "direct reads survive forks"
step each "echo 'global { system_id_source=\"uname\" }' >/etc/lvm/lvmlocal.conf"
install_holdfast no
step each 'install -m 755 /prog/fence /root/fence && systemctl enable --now holdfast-softdog && systemctl enable --now holdfast-deadman holdfast'
writer /data/log
step 1 "vgcreate -qq datavg $disk-data && lvcreate -qq -y -L 400M -n data datavg && mkfs.xfs -q /dev/datavg/data && vgchange -qq -an datavg"
cluster careful $disk-repo <<X
fence_devices: [{name: switch, agent: /root/fence, nodes: [n1, n2], timeout: 60s}]
volume_groups: [{name: datavg}]
file_systems: [{name: data, device: /dev/datavg/data, mount_point: /data, type: xfs}]
resource_groups: [{name: rg, nodes: [n1, n2], fallback: NFB, service_ips: [svc], volume_groups: [datavg], file_systems: [data], applications: [app]}]
X
serves 1 n1
await 120 "all is well" all_is_well
is "$(on 1 'cat /sys/class/watchdog/watchdog0/state')" active "the deadman has armed the watchdog"

say "--- a planned move"
step 1 'clmgr move resource_group rg NODE=n2'
serves 2 "n1 n2"
is "$(has 1)" "" "n1 has nothing"

say "--- n2 loses its power"
./vm kill 2
serves 1 "n1 n2 n1"
./vm boot 2 || give_up "n2 does not come back"
await 300 "n2 is back, and all is well" all_is_well
is "$(has 2)" "" "n2 has nothing"

say "--- n1's daemons are stopped, and its application goes on writing: without the switch only the watchdog ends that"
./vm switch off
step 1 'sync && pkill -STOP clstrmgrd && pkill -STOP cldeadman'
await 400 "n1 was reset" eval '[ "$(./vm resets 1)" = 1 ]'
./vm switch on
await 300 "the group runs again" on 2 'clRGinfo -s | grep -q ^rg:ONLINE:'
verdict
