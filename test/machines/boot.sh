# The first process of a machine, until it becomes systemd. The environment has: room and dir, the directories of the room and of
# the machine; name; state and private, the disks of its state directories; cgroup; isolated;
# disks, a list of NAME=DEVICE; script, this text.
set -e
root=$dir/root
if [ -z "$inside" ]; then
    mount --make-rprivate /
    mount -t cgroup2 cgroup2 $root
    mkdir -p $root/$cgroup
    echo $$ >$root/$cgroup/cgroup.procs
    umount $root
    inside=yes exec unshare --cgroup /bin/sh -c "$script"
fi
hostname "$name"
mount -t overlay overlay -o lowerdir=$room/layer:/,upperdir=$dir/upper,workdir=$dir/work $root
rm -f $root/var/lib/man-db/auto-update # else each installation indexes all manual pages, for seconds of processor time
mount -t proc proc $root/proc
if [ -n "$isolated" ]; then
    mount --bind $root/proc/sys/net $root/proc/sys/net
    mount --rbind $root/proc/sys $root/proc/sys
    mount -o remount,ro,bind $root/proc/sys
    [ ! -e $root/proc/sysrq-trigger ] || mount --bind /dev/null $root/proc/sysrq-trigger
    mount -t tmpfs -o mode=700 tmpfs $root/root # the host's login scripts can make "su -" slow, or hang on a lock
    mount -t tmpfs -o mode=755 tmpfs $root/dev
    cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty $state $private $root/dev
    mkdir -p $root/dev/pts $root/dev/shm $root/dev/disk/by-id
    mount -t devpts -o newinstance,ptmxmode=666 devpts $root/dev/pts
    ln -s pts/ptmx $root/dev/ptmx
    for disk in $disks; do
        cp -a ${disk#*=} $root/dev
        ln -s ${disk#*=} $root/dev/disk/by-id/wwn-${disk%=*}
    done
else
    mount --rbind /dev $root/dev
fi
cat /proc/sys/kernel/random/uuid >$dir/boot_id # each boot has its own, as with a kernel of its own
mount --bind $dir/boot_id $root/proc/sys/kernel/random/boot_id
mount -t sysfs sysfs $root/sys
mount -t cgroup2 cgroup2 $root/sys/fs/cgroup
mount -o remount,ro,bind $root/sys # to systemd-networkd that means that no udevd will come and tell it of interfaces
mount -t tmpfs -o mode=755 tmpfs $root/run
mount -t tmpfs tmpfs $root/tmp
mkdir -p $root/mnt/outside $root/mnt/shared $root/run/old $root/var/lib/holdfast
mount --bind $dir/outside $root/mnt/outside
mount --bind $room/shared $root/mnt/shared
mount $state $root/var/lib/holdfast
# A witness keeps its state here. On the overlay its inodes would change at each boot, and its store would look like a copy.
mkdir -p $root/var/lib/private
mount $private $root/var/lib/private
chmod 700 $root/var/lib/private
if [ ! -e $dir/installed ]; then
    masked="console-getty.service getty@.service exim4.service proc-sys-fs-binfmt_misc.automount systemd-udevd.service
        systemd-timesyncd.service apt-daily.timer"
    if [ -n "$isolated" ]; then
        rm -rf $root/etc/systemd/system/* $root/etc/resolv.conf
        for link in $root/etc/rc[2-5S].d/S*; do # disabled, not removed: "systemctl enable" fails without them
            [ ! -L "$link" ] || mv "$link" "${link%/*}/K${link##*/S}"
        done
        : >$root/etc/fstab
        masked="$masked systemd-sysctl.service systemd-binfmt.service systemd-modules-load.service"
    fi
    for unit in $masked; do
        ln -sf /dev/null $root/etc/systemd/system/$unit
    done
    for link in $root/etc/systemd/system/multi-user.target.wants/*.service; do # whatever else the host has is not enabled
        case ${link##*/} in rpcbind.service | snmpd.service | ssh.service) ;; *) rm -f "$link" ;; esac
    done
    echo "$name" >$root/etc/hostname
    tr -d - </proc/sys/kernel/random/uuid >$root/etc/machine-id
    mkdir -p $root/var/log/journal # so that the log outlives a boot
    touch $dir/installed
fi
read -r _ || true # standard input ends when the network is there
cd $root
pivot_root . run/old
umount -l /run/old
# systemd does this only outside a container. Without it a unit with a sandbox keeps what the machine has unmounted.
mount --make-rshared /
exec env -i container=holdfast PATH=/usr/sbin:/usr/bin:/sbin:/bin \
    /lib/systemd/systemd --system --unit=multi-user.target --log-target=journal </dev/null
