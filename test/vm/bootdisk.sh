#!/bin/bash
# bootdisk.sh N FILE: makes the system disk of machine N as an installer would: partition table, GRUB, initramfs, systemd,
# ReaR, and Holdfast with its units. The other machines get their kernel from QEMU, and could not show that a disk boots.
set -euo pipefail
HERE=$(cd "$(dirname "$0")" && pwd)
N=$1 DISK=$2 VMLAB=${VMLAB:-/var/tmp/holdfast-vm}
PACKAGES=rear,xorriso,linux-image-amd64,grub-pc,systemd-sysv,udev,dbus,kmod,lvm2,file,less,gdisk,iproute2,procps,psmisc,zstd
DRIVERS="virtio_pci virtio_blk virtio_net virtio_console virtio_rng ext4 crc32c_generic i6300esb"
WORDS="console=ttyS0 net.ifnames=0 mitigations=off cryptomgr.notests no_timer_check random.trust_cpu=on audit=0 apparmor=0"
mkdir -p "$VMLAB/bootdisk" && cd "$VMLAB/bootdisk"
command -v sfdisk >/dev/null || apt-get install -y -qq --no-install-recommends fdisk >/dev/null

if [ "$(cat root/packages 2>/dev/null)" != "$PACKAGES" ]; then
  mirror=$(awk '/^URIs:/ {print $2; exit}' /etc/apt/sources.list.d/*.sources 2>/dev/null || true)
  [ -n "$mirror" ] || mirror=$(awk '$1 == "deb" {for (i=2;i<=NF;i++) if ($i ~ /^https?:/) {print $i; exit}}' /etc/apt/sources.list)
  rm -rf root root.new
  # An initramfs with all drivers takes minutes to make, and to unpack on an emulated processor.
  few="mkdir -p \$1/etc/initramfs-tools/conf.d \$1/usr/share/initramfs-tools/modules.d
    echo MODULES=list >\$1/etc/initramfs-tools/conf.d/few
    printf '%s\n' $DRIVERS >\$1/usr/share/initramfs-tools/modules.d/few"
  mmdebstrap --quiet --variant=minbase --mode=root --essential-hook="$few" --include="$PACKAGES" \
    --dpkgopt='path-exclude=/usr/share/'{doc,man,locale}'/*' bookworm root.new "$mirror"
  rm -rf root.new/lib/modules/*/kernel/{sound,net/{wireless,mac80211,bluetooth,netfilter},fs/{ocfs2,btrfs,smb,ceph}} \
    root.new/lib/modules/*/kernel/drivers/{gpu,media,infiniband,staging,iio,usb,hid,comedi,net/{wireless,ethernet},scsi/*/}
  rm -rf root.new/var/cache/apt/* root.new/var/lib/apt/lists/*
  depmod -b root.new "$(basename root.new/lib/modules/*)"
  # ReaR's check of its own result runs ldd for each program: four minutes here. The test boots that result instead.
  rm root.new/usr/share/rear/build/default/990_verify_rootfs.sh
  echo "$PACKAGES" >root.new/packages && mv root.new root
fi

configure() {
  local units=etc/systemd/system i
  install -m 755 "$HERE"/../../bin/{clstrmgrd,clworker,cldeadman} usr/sbin
  install -m 755 "$HERE/../../bin/clmgr" "$VMLAB/vmagent" usr/bin
  install -m 644 "$HERE"/../../deploy/systemd/holdfast{.service,-deadman.service,-prerequisites.target} $units
  mkdir -p etc/holdfast
  echo "name: n$N" >etc/holdfast/node.yaml
  echo "n$N" >etc/hostname
  echo "127.0.0.1 localhost n$N" >etc/hosts
  : >etc/resolv.conf
  echo "UUID=$1 / ext4 errors=remount-ro 0 1" >etc/fstab
  for i in 0 1; do
    printf '[Match]\nName=eth%s\n[Network]\nAddress=10.9.%s.%s/24\nLinkLocalAddressing=no\n' $i $i "$N" >etc/systemd/network/$i.network
  done
  printf '[Service]\nExecStart=/usr/bin/vmagent serve /dev/virtio-ports/agent\n[Install]\nWantedBy=multi-user.target\n' >$units/vm.service
  printf 'GRUB_TIMEOUT=0\nGRUB_CMDLINE_LINUX="%s"\nGRUB_TERMINAL=serial\nGRUB_DISABLE_OS_PROBER=true\n' "$WORDS" >etc/default/grub
  cat >etc/holdfast/rear.conf <<E
MODULES=( loaded_modules ) FIRMWARE_FILES=( no ) REAR_INITRD_COMPRESSION=fast EXCLUDE_MD5SUM_VERIFICATION=all
ISO_DEFAULT=automatic USE_SERIAL_CONSOLE=yes REBUILD_INITRAMFS="" USE_RESOLV_CONF=no
KERNEL_CMDLINE="$WORDS"
# The test plays a ReaR that takes the wrong disk.
POST_RECOVERY_SCRIPT=( 'dd if=/dev/urandom of=/dev/vda count=1 conv=fsync || LogPrint "the write to the shared disk was refused"' )
E
  chroot . groupadd --system holdfast
  chroot . systemctl --quiet enable vm systemd-networkd holdfast-deadman holdfast
  chroot . systemctl --quiet mask {apt-daily,apt-daily-upgrade,e2scrub_all,fstrim}.timer e2scrub_reap
}

rm -f "$DISK" && truncate -s 2G "$DISK"
printf 'label: dos\nstart=2048, type=83, bootable\n' | sfdisk -q "$DISK"
loop=$(losetup --find --show "$DISK")
trap 'umount -R mnt; partx -d "$loop"; losetup -d "$loop"' EXIT
partx -a "$loop"
mkfs.ext4 -q -d root "${loop}p1"
uuid=$(blkid -o value -s UUID "${loop}p1")
mkdir -p mnt && mount "${loop}p1" mnt
mount --bind /dev mnt/dev && mount -t proc proc mnt/proc && mount -t sysfs -o ro sys mnt/sys
(cd mnt && configure "$uuid")
chroot mnt grub-install --target=i386-pc --no-floppy --modules="part_msdos ext2" "$loop" 2>grub.log
chroot mnt update-grub 2>>grub.log
sed -i "s|root=${loop}p1|root=UUID=$uuid|" mnt/boot/grub/grub.cfg # without udev it finds no UUID
