#!/bin/bash
# Builds what the emulated machines need, once, below $VMLAB: an unpacked kernel, an initramfs, a Debian root, and the guests' agent.
# Installs QEMU and a few tools when they are missing. About two minutes the first time.
set -euo pipefail
HERE=$(cd "$(dirname "$0")" && pwd)
VMLAB=${VMLAB:-/var/tmp/holdfast-vm}
if [ "$(id -u) $(uname -m)" != "0 x86_64" ] || ! command -v apt-get >/dev/null; then
  echo "make vm needs root on Debian (apt) on x86-64, 2 GB in $VMLAB (VMLAB=), and an idle core for each of its two machines" >&2
  exit 1
fi
mkdir -p "$VMLAB/pkg" && cd "$VMLAB"

need=()
for c in qemu-system-x86_64:qemu-system-x86 qemu-img:qemu-utils mmdebstrap:mmdebstrap busybox:busybox-static cpio:cpio xz:xz-utils \
  depmod:kmod mke2fs:e2fsprogs ip:iproute2 socat:socat; do
  command -v "${c%%:*}" >/dev/null || need+=("${c#*:}")
done
[ ${#need[@]} = 0 ] || DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends "${need[@]}" >/dev/null

# The kernel is unpacked and not installed. An uncompressed one spares the emulated processor the decompression: half of the boot.
if [ ! -s vmlinux ]; then
  package=$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image-[0-9]/{print $2; exit}')
  (cd pkg && rm -f linux-image-*.deb && apt-get download -qq "$package" 2>/dev/null)
  rm -rf kernel && mkdir kernel && dpkg -x pkg/linux-image-*.deb kernel
  for offset in $(LC_ALL=C grep -aboP '\xfd7zXZ\x00' kernel/boot/vmlinuz-* | cut -d: -f1); do
    tail -c +$((offset + 1)) kernel/boot/vmlinuz-* | xz -dc --single-stream >vmlinux.new 2>/dev/null || true
    if [ "$(head -c 4 vmlinux.new | tail -c 3)" = ELF ] && [ "$(stat -c %s vmlinux.new)" -gt 5000000 ]; then mv vmlinux.new vmlinux; break; fi
  done
  [ -s vmlinux ] || { echo "build.sh: there is no image in the kernel of $package" >&2; exit 1; }
fi
version=$(basename "$(ls -d kernel/lib/modules/*)")
[ -s "kernel/lib/modules/$version/modules.dep" ] || depmod -b kernel "$version"

(cd "$HERE/../.." && CGO_ENABLED=0 ${GO:-go} build -trimpath -ldflags '-s -w' -o "$VMLAB/vmagent" ./test/vm/agent)

# The initramfs: busybox, and the modules that the disks, the network and the command port need. Not compressed.
rm -rf ird && mkdir -p ird/bin ird/m && cp "$(command -v busybox)" ird/bin/busybox
install -m 755 "$HERE/guest/initramfs" ird/init
for m in virtio_pci virtio_blk virtio_net virtio_console crc32c_generic ext4; do
  modprobe -d "$VMLAB/kernel" -S "$version" --show-depends "$m"
done | awk '$1 == "insmod" {print $2}' | awk '!s[$0]++' | while read -r f; do
  cp "$f" ird/m/ && basename "$f" >>ird/mods
done
(cd ird && find . | cpio -o -H newc --quiet) >initrd.img

# The Debian root, from wherever this machine's apt gets its packages.
packages=lvm2,xfsprogs,e2fsprogs,iproute2,kmod,util-linux,iputils-ping,procps,psmisc,bash,open-iscsi,sg3-utils,python3,python3-pexpect,python3-pycurl
packages=$packages,systemd,nfs-kernel-server,drbd-utils
if [ "$(cat root/packages 2>/dev/null)" != "$packages" ]; then
  mirror=$(awk '/^URIs:/ {print $2; exit}' /etc/apt/sources.list.d/*.sources 2>/dev/null || true)
  [ -n "$mirror" ] || mirror=$(awk '$1 == "deb" {for (i=2;i<=NF;i++) if ($i ~ /^https?:/) {print $i; exit}}' /etc/apt/sources.list)
  rm -rf root root.new
  mmdebstrap --quiet --variant=minbase --mode=root --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' --include="$packages" bookworm root.new "$mirror"
  # The fence agents without what those of clouds need.
  (cd pkg && rm -f fence-agents_*.deb && apt-get download -qq fence-agents 2>/dev/null)
  dpkg -x pkg/fence-agents_*.deb root.new
  ln -sf multi-user.target root.new/lib/systemd/system/default.target
  ln -sf /dev/null root.new/etc/systemd/system/getty.target
  echo "$packages" >root.new/packages
  mv root.new root
fi
mkdir -p root/lib/modules && rm -rf "root/lib/modules/$version" && cp -a "kernel/lib/modules/$version" root/lib/modules/
rm -rf "root/lib/modules/$version/kernel/"{sound,drivers/gpu,drivers/media,drivers/infiniband,drivers/staging,drivers/net/wireless,drivers/net/ethernet,drivers/iio,drivers/usb,drivers/hid,drivers/input}
install -m 755 "$HERE/guest/init" root/vminit
install -m 755 vmagent root/usr/local/bin/vmagent
rm -f root/etc/hostname # it is the kernel's: nN
: >root/etc/fstab
# The system id is the host's name. There is no udevd, so LVM makes its device nodes itself.
printf 'global { system_id_source="uname" }\nactivation { udev_sync=0 udev_rules=0 }\n' >root/etc/lvm/lvmlocal.conf
rm -rf root/var/cache/apt/* root/var/lib/apt/lists/*
rm -f base.ext4 && mke2fs -q -t ext4 -J size=8 -d root base.ext4 900M
"$HERE/vm" down # machines of a run that was broken off: without their files nobody would find them
rm -rf run
