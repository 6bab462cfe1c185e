#!/bin/bash
# Types the pages for PostgreSQL with a standby and for a volume group on two emulated machines with Debian 13, whose LVM, resource agents and
# PostgreSQL are newer than the pages'. Both groups are moved, and survive a crash. A repository disk has the vote of the recipe's witness.
# Exit status 0: passed. TOLERANCE=SECONDS (20) is how long a busy host may hold up a machine.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
VMROOT=debian13
. ./lib.sh
TOLERANCE=${TOLERANCE:-20} disk=/dev/disk/by-id/virtio address=10.9.0.101 docs=../../docs

# type_section TITLE: runs the commands under this heading of the recipe, with the names, addresses and version of these machines.
type_section() {
  local lines line
  mapfile -t lines < <(sed -n "/^## [0-9]\. $1\$/,/^## /p" $docs/guides/recipes/postgresql-standby.md | grep -E '^(node[12]|both)# ' |
    sed "s|10\.78\.1\.100|$address|; s|10\.78\.1\.0|10.9.0.0|; s|NODE=node|NODE=n|; s|\b15\b|$postgres|g")
  [ ${#lines[@]} -gt 0 ] || give_up "the page has no commands under \"$1\""
  say "--- $1"
  for line in "${lines[@]}"; do
    [ "${line#*# }" != "clmgr check" ] || await 180 "the standby is current, and all is well" all_is_well
    step "$(sed 's/#.*//; s/node//; s/both/each/' <<<"${line%% *}")" "${line#*# }"
    ok "$line"
  done
}
# type_line PAGE EXPRESSION: runs the page's line that matches on n1.
type_line() {
  local line
  line=$(grep -m 1 -E "^clmgr $2" "$docs/$1") || give_up "$1 has no line $2"
  line=$(sed "s|/dev/disk/by-id/wwn-0x600507|$disk-data1|; s|/dev/disk/by-id/wwn-0x600508|$disk-data2|; s|SIZE=10G|SIZE=100M|" <<<"$line")
  step 1 "$line"
  ok "$line"
}
sql() { on "$1" "cd / && runuser -u postgres -- psql -h $address -qAtc \"$2\""; }
# commits N ROWS: the database takes one more row, and then has this many.
commits() { sql "$1" "insert into t values ($2) on conflict do nothing" && [ "$(sql "$1" 'select count(*) from t')" = "$2" ]; }
keeps_file() { group_on rg1 "$1" && on "$1" 'mountpoint -q /data && grep -qx kept /data/file'; }

for d in repo:64M data1:200M data2:200M; do ./vm disk "${d%:*}" "${d#*:}" || exit 1; done
servers repo,data1,data2
say "      $(on 1 "dpkg-query -W -f '\${Package} \${Version}, ' lvm2 resource-agents postgresql util-linux systemd")"
postgres=$(on 1 'ls /etc/postgresql')
step each 'systemctl enable --now postgresql' # as after its installation
# With a devices file, as RHEL 9 and later have it, each node must learn of new disks.
step each "sed -i 's/# system_id_source = \"none\"/system_id_source = \"uname\"/; s/# use_devicesfile = 0/use_devicesfile = 1/' /etc/lvm/lvm.conf &&
  mkdir -p /etc/lvm/devices && touch /etc/lvm/devices/system.devices && lvmconfig global/system_id_source devices/use_devicesfile"
install_holdfast
writer /root/app/log
type_section "Prepare both nodes"
cluster careful $disk-repo <<X
resource_groups: [{name: rg1, nodes: [n1, n2], fallback: NFB, service_ips: [svc], applications: [app]}]
X
type_section "Add the database"
sql 1 'create table t (n int primary key)' && commits 1 1 || give_up "the database takes no row"

say "--- A new volume group"
await 120 "the group is online on n1" group_on rg1 1
step 1 'clmgr --yes modify resource_group rg1 VG_AUTO_IMPORT=yes'
type_line tasks/cspoc.md 'add file_system .* PHYSICAL_VOLUMES='
type_line tasks/cspoc.md 'extend volume_group'
step 1 'echo kept >/data/file && sync'
await 180 "all is well" all_is_well
step 1 'clmgr move resource_group rg1 NODE=n2'
await 60 "n2 has the file system with its file" keeps_file 2
is "$(on 2 'vgs --noheadings -o vg_systemid,pv_count newvg | xargs')" "n2 2" "the volume group is n2's, with both disks"
is "$(on 1 'ls /dev/mapper')" control "nothing is active on n1"

type_section "Test the failover"
await 60 "the database on n2 has the old row, and takes a new one" commits 2 2

say "--- n2 loses its power"
step 2 sync # what the page has written to the root disk
commits 1 3 || fail "the database takes no row"
./vm kill 2
await 240 "the database on n1 has each confirmed row, and takes a new one" commits 1 4
await 120 "n1 has the file system with its file" keeps_file 1
./vm boot 2 || give_up "n2 does not come back"
await 400 "n2 has caught up, and all is well" all_is_well
is "$(on 2 'ls /dev/mapper')" control "the boot has activated nothing on n2"
verdict
