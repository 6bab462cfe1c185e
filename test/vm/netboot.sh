#!/bin/bash
# Real firmware (BIOS with iPXE, UEFI) boots from the boot service, alone and beside a real DHCP server. A few minutes.
set -euo pipefail
cd "$(dirname "$0")/../.."
DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends \
  qemu-system-x86 ovmf ipxe ipxe-qemu dnsmasq-base >/dev/null
exec "${GO:-go}" test ./pkg/maintenance/rebuild/netboot -run '^TestRealFirmwareBoots$' -count=1 -v -timeout 20m -firmware
