#!/bin/bash
# A directory that is exported where its group runs, by the kernel's NFS server, on two emulated machines with systemd; a third one has it mounted and
# writes, by NFSv4.2 and v3. The group is moved, its node crashes, and then the same with locks that go with the group (the type nfs_state of
# deploy/examples). Exit status 0: all was as it must be.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. ./lib.sh
export VMINIT=systemd
online() { on $((3 - $1)) "clRGinfo -s | grep -q ONLINE:n$1"; }
free() { on "$1" "! grep -q ' /data ' /proc/mounts && ! exportfs -s | grep -q ^/data && ! ip -br addr | grep -qF 10.9.0.100/"; }
# writer PROTOCOL [lock]: the client writes from now on, to a file of that name; with a lock on it.
writer() {
  T=120 on 3 "rm -f /$1/$1 /root/$1; setsid bash -c 'exec -a writer vmagent append /$1/$1 /root/$1 ${2:-}' </dev/null >/root/$1.said 2>&1 &"
  await 60 "$1 writes" grows "$1"
}
size() { on 3 "stat -c %s /$1/$1"; }
grows() {
  local a
  a=$(size "$1") && sleep 1 && [ "$(size "$1")" -gt "$a" ]
}
# written PROTOCOL...: the writers end; what was acknowledged is there.
written() {
  T=120 on 3 'pkill -TERM -f ^writer; while pgrep -f ^writer; do sleep 0.1; done' >/dev/null
  for w in "$@"; do
    on 3 "cat /root/$w.said; grep -E 'slow|failed' /root/$w" | while read -r l; do say "      $w: $l"; done
    is "$(on 3 "n=\$(awk '/^acknowledged/ {print \$2}' /root/$w); seq \$n | cmp - <(head -n \$n /$w/$w) && echo whole")" whole "$w: all acknowledged lines are there, in order"
  done
}
move() { T=120 on 1 "clmgr move resource_group rg NODE=n$1" >/dev/null || fail "the move to n$1 failed"; }
# crash N: its power is gone, and comes back when the other has taken over.
crash() {
  ./vm kill "$1"
  await 120 "n$((3 - $1)) has taken over" on $((3 - $1)) "clRGinfo -s | grep -q ONLINE:n$((3 - $1))"
}
back() {
  ./vm boot "$1" || give_up "n$1 does not come back"
  await 200 "n$1 is back" on $((3 - $1)) "clmgr query node n$1 | grep -q STATE=.*NORMAL"
}
# locked N: the file is locked for a program of the node that has it.
locked() { on "$1" 'python3 -c "import fcntl; fcntl.lockf(open(\"/data/files/v4\", \"r+\"), fcntl.LOCK_EX | fcntl.LOCK_NB)" 2>&1 | grep -q BlockingIOError'; }

files=$VMLAB/run/files
rm -rf "$files" && mkdir -p "$files/files" && ./vm disk repo 64M && ./vm disk data 200M && mke2fs -q -t ext4 -d "$files" "$VMLAB/disks/data.raw" || exit 1
machines repo,data
./vm start 3 "" || give_up "the client does not start"
for n in 1 2; do on $n 'printf "#!/bin/sh\ntrue\n" | tee /root/app/start >/root/app/stop; chmod 755 /root/app/*; cp -r /prog/types /etc/holdfast && chown -R root:root /etc/holdfast/types'; done
cluster careful /dev/vdc <<X
file_systems: [{name: a, device: /dev/vdd, mount_point: /data, type: ext4}]
nfs_exports: [{name: files, directory: /data/files, clients: [10.9.0.0/24], options: "rw,no_root_squash"}]
resource_groups: [{name: rg, nodes: [n1, n2], fallback: NFB, service_ips: [svc], file_systems: [a], nfs_exports: [files], nfs_state: none}]
X
await 60 "the group is online on n1" online 1
T=120 on 3 'modprobe -a nfsv4 nfsv3; mkdir -p /v4 /v3
  mount -t nfs -o vers=4.2,hard 10.9.0.100:/data/files /v4 && mount -t nfs -o vers=3,hard,nolock 10.9.0.100:/data/files /v3' || give_up "the client cannot mount the export"

say "--- a planned move under two writers that have their files open"
writer v4
writer v3
move 2
await 120 "NFSv4 writes again" grows v4
await 120 "NFSv3 writes again" grows v3
free 1 && ok "n1 has let go of everything" || fail "something is left on n1"

say "--- n2 loses its power"
crash 2
await 120 "NFSv4 writes again" grows v4
await 120 "NFSv3 writes again" grows v3
written v4 v3
back 2

say "--- both nodes mount the export themselves: a group of its own (PowerHA's cross mount)"
T=120 on 1 'clmgr add file_system cross DEVICE=10.9.0.100:/data/files MOUNT_POINT=/cross TYPE=nfs OPTIONS=hard >/dev/null &&
  clmgr add resource_group rg_nfs NODES=n1,n2 STARTUP=OAAN FILESYSTEM=cross >/dev/null && clmgr add dependency START=rg_nfs AFTER=rg >/dev/null &&
  clmgr online resource_group rg_nfs >/dev/null' || fail "the group of the mounts is not online"
for n in 1 2; do await 60 "n$n sees the files" on $n 'grep -q " /cross nfs4" /proc/mounts && ls /cross/v4'; done
move 2
for n in 1 2; do await 60 "n$n sees them after a move" on $n 'ls /cross/v4'; done
move 1
T=120 on 1 'clmgr offline resource_group rg_nfs' >/dev/null || fail "the mounts are not released"

say "--- a lock does not outlive a move"
writer v4 lock
locked 1 && ok "the file is locked" || fail "the file is not locked"
move 2
await 120 "the writer is told so" on 3 'grep failed /root/v4'
written v4

say "--- the server's memory of its clients goes with the group: it does"
T=120 on 1 'clmgr --yes modify resource_group rg NFS_STATE=/data/memory >/dev/null' || fail "the group does not get it"
await 60 "the server has it" on 2 'test -s /data/memory/main.sqlite'
writer v4 lock
move 1
await 120 "NFSv4 writes again" grows v4
locked 1 && ok "its file is locked on n1" || fail "its lock is lost"
free 2 && ok "n2 has let go of everything" || fail "something is left on n2"
crash 1
await 120 "NFSv4 writes again" grows v4
locked 2 && ok "its file is locked on n2" || fail "its lock is lost"
written v4
back 1
./vm down
[ $bad = 0 ] && say "all of it was as it must be"
exit $bad
