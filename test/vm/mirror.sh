#!/bin/bash
# Types docs/guides/recipes/mirrored-disk.md on two emulated machines with real DRBD and a third as the witness. Then it cuts their power under writes, in a
# random order. No confirmed write may be lost, DRBD may see no split brain, and drbdadm verify and fsck must find nothing. Exit status 0: passed.
#
#   CUTS=20 SEED=n    how many power cuts, and their order
#   PARTS="cuts"      what follows the recipe: cuts, faults (links, disks, daemons, data loss), layers (an existing DRBD device with LVM, a raw disk)
#   PROFILE=careful   the cluster's timings. TOLERANCE=SECONDS is how long a busy host may hold up a machine, PATIENCE=400 how long a step may take
#
# A power cut ends QEMU. It loses the machine's memory, but not what the emulated disk has taken into its cache.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. ./lib.sh
. ./mirrorlib.sh
export VMBOOT=600 VMMEM=400 T=300
CUTS=${CUTS:-20} SEED=${SEED:-$$} EXTRA=guest/ledger
RANDOM=$SEED
page=mirrored-disk.md size=96M group=shop_rg consoles=("$VMLAB"/run/{1,2}.console)

# refused N TEXT COMMAND: the command fails, and says this.
refused() {
  local out
  if ! out=$(on "$1" "$3" 2>&1) && grep -q "$2" <<<"$(tr -s ' \n' ' ' <<<"$out")"; then ok "refused ($2): $3"; else give_up "$3: $out"; fi
}

# lost: how many confirmed lines the holder's file lacks.
lost() {
  cat "${consoles[@]}" | grep -aoE '^confirmed [0-9a-f]{8}-[0-9]+ in' | cut -d' ' -f2 | sort >"$VMLAB/run/confirmed"
  on "$holder" 'tr -d "\0" </srv/shop/ledger | gzip | base64' | base64 -d | gunzip | sort | comm -23 "$VMLAB/run/confirmed" - | wc -l
}
cut_both_and_boot_the_stale_node_first() {
  lose_standby
  ./vm kill $holder
  boot $standby
  eventually "explain says what would be lost" says $standby "clmgr explain $group" "confirm data_loss"
  is "$(on $standby 'grep -c " /srv/shop " /proc/mounts')" 0 "the stale node waits"
  boot $holder
}
cut_during_the_copy() {
  local victim=$((RANDOM % 2 + 1))
  lose_standby
  must $holder 'dd if=/dev/urandom of=/srv/shop/bulk bs=1M count=30 conv=fsync,notrunc'
  boot $standby
  must $standby 'until grep -qs SyncTarget /proc/drbd; do sleep 0.1; done; drbdsetup pause-sync 7788' # so that the cut comes in time
  for n in 1 2; do count_splits $n; done
  ./vm kill $victim && boot $victim
  must $standby 'drbdsetup resume-sync 7788 || true'
}

cuts() {
  local kinds=(holder holder holder standby standby both both_and_boot_the_stale_node_first during_the_copy) chosen=() i
  for ((i = 0; i < CUTS; i++)); do chosen+=("${kinds[RANDOM % ${#kinds[@]}]}"); done
  cut_power "${chosen[@]}"
}

# break_disk N: the disk below the mirror answers with errors. mend_disk N: it works again.
break_disk() { must "$1" 'dmsetup table vg0-shop >/run/table && dmsetup wipe_table --noudevsync --nolockfs vg0-shop'; }
mend_disk() { must "$1" 'dmsetup load vg0-shop /run/table && dmsetup resume --noudevsync vg0-shop'; }

faults() {
  local old
  say "--- the link breaks"
  ./vm link $standby 1 off
  eventually "the copy is stale, and the application writes" eval '! mirrored && writes'
  ./vm link $standby 1 on
  settled

  say "--- an administrator disconnects the standby"
  must $standby 'drbdadm disconnect holdfast-shop'
  eventually "DRBD is connected again" on $standby 'grep -q UpToDate/UpToDate /proc/drbd'
  settled

  say "--- the holder's daemon dies while the disk is frozen"
  must $holder 'p=$(pidof -s clstrmgrd); kill -STOP $p; drbdadm disconnect --force holdfast-shop; drbdsetup events2 --now | grep -q suspended:fencing
    frozen=$?; kill -9 $p; exit $frozen'
  eventually "DRBD is connected again" on $standby 'grep -q UpToDate/UpToDate /proc/drbd'
  settled

  say "--- the holder's disk fails"
  old=$holder
  break_disk $old
  eventually "the group has moved" is_in $((3 - old)) ONLINE
  mend_disk $old
  settled

  say "--- the standby's disk fails, and a blank one replaces it"
  break_disk $standby
  eventually "the standby has failed" is_in $standby "ERROR SECONDARY"
  must $standby 'dmsetup remove --noudevsync --retry vg0-shop && lvremove -y vg0/shop && lvcreate -y --size 100M --name shop vg0 &&
    dd if=/dev/zero of=/dev/vg0/shop bs=1M count=1 conv=fsync'
  settled

  say "--- the only current copy is given up"
  old=$holder
  lose_standby
  ./vm kill $old
  boot $standby
  eventually "the loss is confirmed" on $standby "clmgr confirm data_loss $group NODE=n$standby CONFIRM=n$standby"
  : >"$VMLAB/run/$old.console" # its last writes are given up
  boot $old
  eventually "the old copy is kept" says $standby "clmgr explain $group" "discard copy"
  eventually "its disk is attached" on $old 'drbdsetup dstate 7788'
  sleep 10
  is "$(on $old 'drbdsetup cstate 7788')" StandAlone "the kept copy does not connect"
  must $standby "clmgr discard copy $group NODE=n$old CONFIRM=n$old"
  settled
}

layers() {
  local n group=old_rg holder standby
  say "--- an existing DRBD device with a volume group"
  for n in 1 2; do
    must $n "lvcreate -y --size 32M --name old vg0 && lvcreate -y --size 20M --name raw vg0 && mkdir /srv/old && cat >/etc/drbd.d/old.res <<X
resource old { device /dev/drbd0; disk /dev/vg0/old; meta-disk internal; on n1 { address 10.9.1.1:7790; } on n2 { address 10.9.1.2:7790; } }
X
      drbdadm create-md --force old && drbdadm up old"
  done
  must 1 'drbdadm primary --force old && vgcreate data /dev/drbd0 && lvcreate -y --size 16M --name files data && mkfs.ext4 -q /dev/data/files &&
    mount /dev/data/files /mnt && echo old >/mnt/old && umount /mnt && vgchange -an data'
  must 1 'until drbdadm dstate old | grep -q UpToDate/UpToDate; do sleep 1; done; drbdadm secondary old'
  must 1 'clmgr add mirrored_disk old DISK=/dev/vg0/old NETWORK=net1 PORT=7790 &&
    clmgr add resource_group old_rg MIRRORED_DISKS=old VOLUME_GROUP=data DEVICE=/dev/data/files MOUNT_POINT=/srv/old'
  refused 1 "drbdadm down" 'clmgr format mirrored_disk old FROM=n1 CONFIRM=old'
  for n in 1 2; do must $n 'drbdadm -c /etc/drbd.d/old.res down old && rm /etc/drbd.d/old.res'; done
  must 1 'clmgr format mirrored_disk old FROM=n1 CONFIRM=old'
  eventually "both copies are current" mirrored
  must 1 "clmgr move resource_group old_rg NODE=n$standby"
  is "$(on $standby 'cat /srv/old/old')" old "the data is there"

  say "--- a raw disk with data"
  group=raw_rg
  must 2 'echo raw | dd of=/dev/vg0/raw conv=fsync && dd if=/dev/zero of=/dev/vg0/raw bs=1M seek=19 count=1 conv=fsync'
  must 1 'clmgr add mirrored_disk raw DISK=/dev/vg0/raw NETWORK=net1 PORT=7791 && clmgr add raw_disk redo DEVICE=/dev/holdfast/raw &&
    clmgr add resource_group raw_rg NODES=n1,n2 MIRRORED_DISKS=raw DISK=redo'
  refused 1 "Did you mean FROM=n2" 'clmgr format mirrored_disk raw FROM=n1 CONFIRM=raw'
  must 1 'clmgr format mirrored_disk raw FROM=n2 CONFIRM=raw'
  eventually "both copies are current" mirrored
  must 1 'clmgr move resource_group raw_rg NODE=n1'
  is "$(on 1 'head -c 3 /dev/holdfast/redo')" raw "the data is there"
}

say "SEED=$SEED"
three_machines 256M
for n in 1 2; do
  must $n "mkdir -p /srv/shop /opt/shop && echo n$n >/srv/shop/origin &&
    printf '#!/bin/sh\nsetsid python3 -S /prog/ledger /srv/shop/ledger </dev/null >/dev/null 2>&1 &\n' >/opt/shop/start &&
    printf '#!/bin/sh\npkill -f /prog/ledger\nexit 0\n' >/opt/shop/stop && chmod 755 /opt/shop/*"
done

type_section "Prepare both nodes"
type_section "Make the mirror"
type_section "Add the data and the application"
type_section "Test the failover"
is "$(on 2 'cat /srv/shop/origin')" n1 "the data from before is there"
refused 1 "holds group" 'clmgr format mirrored_disk shop CONFIRM=shop'
for n in 1 2; do must $n sync; done # what the page has written to the root disks
settled
no_false_alarms

for part in ${PARTS:-cuts}; do "$part"; done

say "--- the end"
no_false_alarms
must 1 "clmgr offline resource_group $group"
must 1 'while grep -q Verify /proc/drbd; do sleep 1; done; drbdadm verify holdfast-shop && while grep -q VerifyS /proc/drbd; do sleep 1; done; dmesg | grep -q "Online verify done"'
is "$(on 1 'drbdsetup events2 --now --statistics holdfast-shop | grep -o "out-of-sync:[0-9]*"')" out-of-sync:0 "drbdadm verify finds no difference"
for n in 1 2; do
  must $n 'modprobe loop && loop=$(losetup --find --show --read-only --direct-io=on /dev/vg0/shop) && e2fsck -fn $loop'
  ok "fsck finds nothing on n$n"
done
say "$(confirmed) confirmed writes. At the standby's death they waited (s): ${pauses[*]:-not measured}"
./vm down
[ $bad = 0 ] && say "passed"
exit $bad
