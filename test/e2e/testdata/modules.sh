# A stand-in for the Ansible modules enfence.powerha_aix: the command lines that their examples lead to, and the answers
# that they need. Each part runs on node1; see TestCallsOfPowerHAsAnsibleModules.
set -eu

# value ATTRIBUTE CLASS NAME reads as the modules do. They fail on a line with a second equals sign.
value() {
    said=$(clmgr query "$2" "$3")
    ! echo "$said" | grep '=.*=' >&2 || exit 1
    echo "$said" | sed -n "s/^$1=\"\(.*\)\"\$/\1/p"
}

is() {
    got=$(value "$2" "$3" "$4")
    [ "$got" = "$1" ] || { echo "$2 of $3 $4 is $got, and not $1"; exit 1; }
}

mounted() { mount | grep " $1 "; }

start() {
    state=$(value STATE cluster shop)
    [ "$state" = STABLE ] || clmgr online cluster when=now manage=auto broadcast=false clinfo=false force=true fix=yes start_caa=yes
    is STABLE STATE cluster shop
}

synchronise() { clmgr sync cluster force=yes fix=yes; }

facts() {
    for class in application_controller file_collection file_system logical_volume mirror_pool network resource_group service_ip volume_group; do
        for name in $(clmgr query $class); do value NAME $class "$name" >/dev/null; done
    done
}

create() { clmgr add cluster shop NODES=node1,node2 REPOSITORIES=hdisk2 TYPE=NSC HEARTBEAT_TYPE=unicast; }

build() {
    start
    clmgr add volume_group vg02 nodes=node1,node2 physical_volumes=hdisk4 type=scalable
    clmgr add logical_volume early volume_group=vg02 logical_partitions=$((1024 / $(value PPART_SIZE volume_group vg02))) type=jfs2
    is 1024 SIZE logical_volume early # although vg02 is varied off
    clmgr add resource_group rg1 startup=OHN fallover=FNPN fallback=NFB nodes=node1,node2 volume_group=vg02
    synchronise
    is ONLINE STATE resource_group rg1
}

unmanage() {
    for what in cluster 'node node1'; do
        clmgr offline $what when=now manage=unmanage
        is UNMANAGED STATE resource_group rg1
        start
        is ONLINE STATE resource_group rg1
    done
}

volumes() {
    disk=$(lspv -u | awk 'NF == 5 && $3 == "None" && $4 ~ /8BD9EE11/ { print $1 }')
    clmgr add volume_group vg01 nodes=node1,node2 physical_volumes="$disk" type=scalable resource_group=rg1
    synchronise
    clmgr add logical_volume lvora volume_group=vg01 logical_partitions=$((9216 / $(value PPART_SIZE volume_group vg01))) type=jfs2
    is 9216 SIZE logical_volume lvora
}

# The volume group leaves its group and returns.
again() {
    clmgr modify resource_group rg1 volume_group=vg02
    is '' RESOURCE_GROUP volume_group vg01
    clmgr modify resource_group rg1 volume_group="$(value VOLUME_GROUP resource_group rg1),vg01"
    is rg1 RESOURCE_GROUP volume_group vg01
    is ONLINE STATE resource_group rg1
}

format() {
    clmgr add file_system /ora logical_volume=lvora type=enhanced size_per_unit=512bytes lv_for_log=INLINE inline_log_size=37 block_size=4096
    synchronise
    mounted /ora
    clmgr add logical_volume lv2 volume_group=vg01 logical_partitions=2 type=jfs2
    sized() { clmgr add file_system /two logical_volume=lv2 type=enhanced size_per_unit=megabytes lv_for_log=INLINE units="$1" block_size=4096 2>&1; }
    sized 129 | grep 'has only 128 MiB'
    sized 100 | grep 'fills its logical volume'
    mounted /two
}

collect() {
    echo ours >/etc/collected
    clmgr add file_collection profiles files=/etc/collected sync_with_cluster=yes sync_when_changed=yes
    synchronise
    clmgr verify file_collection profiles
}

# Each room gets a mirror pool, and then a copy of a new file system.
rooms() {
    clmgr modify volume_group vg01 ADD=hdisk5
    clmgr add site north NODES=node1
    clmgr add site south NODES=node2
    clmgr add mirror_pool up volume_group=vg01 physical_volumes=hdisk3 SITE=north
    clmgr add mirror_pool down volume_group=vg01 physical_volumes=hdisk5 SITE=south
    clmgr add file_system /both volume_group=vg01 type=enhanced size_per_unit=megabytes lv_for_log=INLINE units=100 block_size=4096
    lslv -m both | grep 'hdisk3 .* hdisk5'
    clRGinfo -s | cut -d: -f3,9 | grep -x node2:south
}

"$1"
