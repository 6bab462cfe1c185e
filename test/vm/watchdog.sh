#!/bin/bash
# What becomes of a machine when its deadman dies, with the drivers of a real kernel before emulated devices. The machine is a kernel, the deadman, and a
# program that plays agent and leader (test/vm/watchdog): it says how long it lives after its newest grant was asked for. Needs build.sh, or the
# packages that it installs and an unpacked kernel in $VMLAB/kernel. About a minute a scene on an idle core.
#
#   watchdog.sh [SCENE...]       all of them by default
set -uo pipefail
cd "$(dirname "$0")/../.."
VMLAB=${VMLAB:-/var/tmp/holdfast-vm}
RUN=$VMLAB/watchdog
[ -d "$VMLAB/kernel" ] || VMROOT=debian12 test/vm/build.sh || exit 1
kernel=$(ls "$VMLAB"/kernel/boot/vmlinuz-*) || exit 1
version=${kernel##*vmlinuz-}
[ -s "$VMLAB/kernel/lib/modules/$version/modules.dep" ] || depmod -b "$VMLAB/kernel" "$version"
mkdir -p "$RUN"
CGO_ENABLED=0 ${GO:-go} build -trimpath -o "$RUN/init" ./test/vm/watchdog && CGO_ENABLED=0 ${GO:-go} build -trimpath -o "$RUN/cldeadman" ./cmd/cldeadman || exit 1

# machine SCENE MODULES OPTIONS QEMU... runs a machine until it ends, and prints what it said.
machine() {
  local scene=$1 modules=$2 options=$3 root=$RUN/root m i=10
  shift 3
  rm -rf "$root" && mkdir -p "$root/modules"
  cp "$RUN/init" "$RUN/cldeadman" "$root/"
  for m in $modules; do
    for f in $(modprobe -d "$VMLAB/kernel" -S "$version" --show-depends "$m" | awk '$1 == "insmod" {print $2}'); do
      [ -e "$(echo "$root"/modules/*-"${f##*/}")" ] || cp "$f" "$root/modules/$((i++))-${f##*/}"
    done
  done
  (cd "$root" && find . | cpio -o -H newc --quiet) >"$RUN/initrd"
  timeout 280 qemu-system-x86_64 -M q35,hpet=off -m 384 -smp 1 -nodefaults -no-user-config -display none -no-reboot -accel tcg \
    -cpu qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq,+rdrand -kernel "$kernel" -initrd "$RUN/initrd" -serial stdio -action watchdog=reset \
    -append "console=ttyS0 quiet panic=-1 rdinit=/init mitigations=off hf.scene=$scene hf.options=$options" "$@" </dev/null 2>&1 | tr -d '\r' | tr -cd '\n -~' >"$RUN/$scene.out"
  awk '/^HF alive/ {last = $3; next} /^HF|^cldeadman/ {print} END {print "last sign of life after " last " s"}' "$RUN/$scene.out"
}

failed=0
# expect NAME LEAST MOST: the machine ended between these seconds. expect NAME WORDS: it said them.
expect() {
  local out=$1 last; shift
  if [ $# = 1 ]; then grep -q "$1" <<<"$out" && return; echo "FAILED: it did not say: $1"; failed=1; return; fi
  last=$(sed -n 's/^last sign of life after \(.*\) s/\1/p' <<<"$out")
  awk -v t="${last:-99}" -v a="$1" -v b="$2" 'BEGIN {exit !(t >= a && t <= b)}' || { echo "FAILED: it ended after $last s, and not between $1 and $2 s"; failed=1; }
}

for scene in ${*:-cut heard ipmi itco nowayout late late-softdog late-ipmi}; do
  echo "== $scene"
  case $scene in
  cut) out=$(machine cut i6300esb "" -device i6300esb); expect "$out" 4.3 4.9 ;;
  heard) out=$(machine heard i6300esb "" -device i6300esb); expect "$out" "lived on, held: true" ;;
  ipmi) out=$(machine device "ipmi_si ipmi_watchdog" "action=reset" -device ipmi-bmc-sim,id=bmc -device isa-ipmi-kcs,bmc=bmc); expect "$out" 3.5 6 ;;
  itco) out=$(machine device "i2c_i801 lpc_ich iTCO_wdt" "" -global ICH9-LPC.noreboot=false); expect "$out" "counted 10s" ;;
  nowayout) out=$(machine stop softdog "nowayout=1"); expect "$out" "lived on" ;;
  late) out=$(machine late i6300esb "" -device i6300esb); expect "$out" 6 7.6 ;;
  late-softdog) out=$(machine late softdog "nowayout=1"); expect "$out" 6 7.6 ;;
  late-ipmi) out=$(machine late "ipmi_si ipmi_watchdog" "action=reset" -device ipmi-bmc-sim,id=bmc -device isa-ipmi-kcs,bmc=bmc)
    expect "$out" "delaying grants" # IPMI takes no late grants, so the lease ends
    if grep -q "lived on" <<<"$out"; then echo "FAILED: it took late grants"; failed=1; fi ;;
  *) echo "watchdog.sh: there is no scene $scene" >&2; exit 1 ;;
  esac
  echo "$out"
done
exit $failed
