# An administrator's script in PowerHA's words. Each part runs on one node; see TestScriptInPowerHAsWords.
set -eu
date
HA=/var/lib/holdfast/ha

# says PATTERN COMMAND waits until the command prints that.
says() {
    pattern=$1 tries=0
    shift
    until "$@" 2>&1 | tr '\n' ' ' | grep -E -q -- "$pattern"; do
        tries=$((tries + 1))
        [ $tries -lt 120 ] || { echo "$* does not say $pattern:"; "$@"; exit 1; }
        sleep 0.5
    done
}

lacks() {
    pattern=$1
    shift
    ! "$@" | grep -E -- "$pattern" || exit 1
}

prepare() {
    printf '%s\n' '10.77.1.201 svc1' >>/etc/hosts
    mkdir $HA
    printf '#!/bin/sh\necho start >>/ora/starts\ntouch %s/runs\n' $HA >$HA/start
    printf '#!/bin/sh\nrm -f %s/runs\n' $HA >$HA/stop
    printf '#!/bin/sh\ntest -f %s/runs\n' $HA >$HA/monitor
    chmod 755 $HA/*
    cfgmgr
}

create() { clmgr add cluster shop nodes=node1,node2 repositories=hdisk2 type=NSC heartbeat_type=unicast; }

start() {
    says 'V2001 .* no automatic takeover' cldare -rt -C yes # there is no fence device
    clmgr online cluster WHEN=now MANAGE=auto BROADCAST=false
}

storage() {
    clmgr --plan add volume_group oravg NODES=node1,node2 PHYSICAL_VOLUMES=hdisk3 TYPE=scalable || true
    lacks oravg lspv
    clmgr add volume_group oravg NODES=node1,node2 PHYSICAL_VOLUMES=hdisk3 TYPE=scalable
    clmgr add logical_volume oralv VOLUME_GROUP=oravg LOGICAL_PARTITIONS=2 TYPE=jfs2
    clmgr add file_system /ora VOLUME_GROUP=oravg LOGICAL_VOLUME=oralv TYPE=enhanced LV_FOR_LOG=INLINE
    clmgr add file_system /arch VOLUME_GROUP=oravg TYPE=enhanced UNITS=64 SIZE_PER_UNIT=megabytes
    lacks oravg lsvg -o
}

build() {
    clmgr add service_ip svc1 NETWORK=net_ether_01
    clmgr add application_controller ora STARTSCRIPT=$HA/start STOPSCRIPT=$HA/stop
    clmgr add application_monitor oramon TYPE=Custom APPLICATIONS=ora MONITORMETHOD=$HA/monitor MONITORINTERVAL=1 STABILIZATION=2 \
        RESTARTCOUNT=3 FAILUREACTION=fallover
    clmgr add resource_group rg1 NODES=node1,node2 STARTUP=OHN FALLOVER=FNPN FALLBACK=NFB SERVICE_LABEL=svc1 VOLUME_GROUP=oravg \
        APPLICATIONS=ora FS_BEFORE_IPADDR=true EXPORT_FILESYSTEM=/arch MOUNT_FILESYSTEM='/mnt;/arch' NFS_NETWORK=net_ether_01
    clmgr sync cluster VERIFY=no
    says 'rg1:ONLINE:node1:' clRGinfo -s
    says ' /ora ' mount
    says '10.77.1.201 +/arch +/mnt ' mount
    says '^/arch ' exportfs
    says '^start $' cat /ora/starts
    says '^node1 $' get_local_nodename
    says 'node1 node2' clgetactivenodes -n node1
}

move() {
    clmgr move resource_group rg1 NODE=node2
    lacks ' /ora ' mount
    says ' /mnt ' mount
}

change() {
    says '^start start $' cat /ora/starts
    clmgr add file_system /more VOLUME_GROUP=oravg TYPE=enhanced UNITS=64 SIZE_PER_UNIT=megabytes
    says ' /more ' mount
    clmgr modify volume_group oravg ADD=hdisk8
    clmgr add mirror_pool pool1 VOLUME_GROUP=oravg PHYSICAL_VOLUMES=hdisk8
    says pool1 clmgr query mirror_pool
}

# The new pool stands in the south, and has no copy of the volumes that are older.
sites() {
    clmgr add site north NODES=node1
    clmgr add site south NODES=node2 MIRROR_POOLS=pool1
    says 'TYPE="SC"' clmgr query cluster
    says 'north:node1' cllssite -c
    says 'node2@south +ONLINE|ONLINE +node2@south' clRGinfo
    says 'V1812[^V]*site south has no whole copy of [^V]*oralv' clmgr verify cluster
    says 'the death of node2|the groups of node2' clmgr query site south
    clmgr delete site north,south
}

# Each of these mistakes would cost the application its files, at once or at its next start.
mistakes() {
    says 'belongs to group rg1' clmgr add resource_group rg2 NODES=node1,node2 FILESYSTEM=/ora
    says 'in no file system of group rg1' clmgr modify resource_group rg1 EXPORT_FILESYSTEM=/arc
    says 'gets FILESYSTEM=ALL' clmgr modify resource_group rg1 FILESYSTEM=
    says ' /ora ' mount
    says '^start start $' cat /ora/starts
    cli_chfs -a size=+64M /ora
}

pause() {
    clmgr manage application_controller suspend ora
    says SUSPENDED clRGinfo -m
    rm $HA/runs
    sleep 4 # a monitor would have restarted it by now
    says '^start start $' cat /ora/starts
    clmgr manage application_controller resume ora
    says '^start start start $' cat /ora/starts
}

shrink() {
    clmgr --plan delete file_system /more || true
    says ' /more ' mount
    clmgr delete file_system /more
    lacks ' /more ' mount
    clmgr modify resource_group rg1 EXPORT_FILESYSTEM= MOUNT_FILESYSTEM= NFS_NETWORK=
    lacks ' /mnt ' mount
    clmgr offline resource_group rg1
}

# A volume group that is varied off is changed too, and stays off.
borrow() {
    clmgr add logical_volume spare VOLUME_GROUP=oravg LOGICAL_PARTITIONS=1
    lacks oravg lsvg -o
    says 'STATE="OFFLINE"' clmgr query resource_group rg1
}

# A file system brings its volume group with it, and leaves no object behind.
listed() {
    clmgr modify resource_group rg1 VOLUME_GROUP=
    clmgr modify resource_group rg1 FILESYSTEM=/ora
    says 'VOLUME_GROUP="oravg"' clmgr query resource_group rg1
    clmgr modify resource_group rg1 FILESYSTEM=ALL
    lacks /dev/oralv clmgr export
}

hold() { varyonvg oravg; }

# While somebody has it on the other node, the change is made there.
elsewhere() {
    clmgr delete logical_volume spare
    lacks oravg lsvg -o
}

release() { lacks spare lsvg -l oravg && varyoffvg oravg; }

remove() {
    clmgr delete resource_group rg1
    clmgr delete application_monitor oramon
    clmgr delete application_controller ora
    clmgr delete service_ip svc1
    clmgr delete file_system /ora
    clmgr delete file_system /arch
    clmgr delete volume_group oravg
    clmgr offline cluster
    nothing
}

nothing() { lacks oravg lspv; }

leave() { clmgr -f delete cluster; }

"$1"
