//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

// inRoot makes an in-memory copy of this machine's file system, with its own rpm database, and uses the packages as an
// administrator would. $1 is a directory for the copy, and $2 holds the packages. The script makes the checks, and the
// test reads its output.
const inRoot = `set -e
mount -t tmpfs tmpfs "$1"
root=$1/root
mkdir "$1/upper" "$1/work" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
mount -t tmpfs tmpfs "$root/run"
mount --bind /dev "$root/dev"
sed -i /^holdfast:/d "$root/etc/group"
rm -rf "$root/var/lib/rpm" "$root/usr/lib/sysimage/rpm" "$root"/var/lib/holdfast*
run() { rpm --root "$root" "$@" 2>&1 | grep -v '^rpm: ' || :; }
run --initdb
run -i --nodeps "$2"/*-1.0.0-1.*.rpm
grep ^holdfast: "$root/etc/group"
all='holdfast holdfast-client holdfast-lab holdfast-powerha-names'
echo "differs: $(run -V --nodeps $all)"
echo "wants: $(run -qR holdfast | grep ^holdfast)"
chroot "$root" clmgr --version
chroot "$root" readlink /usr/bin/clRGinfo
chroot "$root" /usr/es/sbin/cluster/utilities/clRGinfo -h | head -n 1
chroot "$root" cllab --help | head -n 1
echo '# mine' >>"$root/etc/default/holdfast"
mkdir -p "$root/var/lib/holdfast/identity"
run -U --nodeps "$2"/*-1.1.0-1.*.rpm
run -qa | sort
echo "kept: $(tail -n 1 "$root/etc/default/holdfast")"
run -e --nodeps $all
echo "installed: $(run -qa)"
cd "$root" && find usr etc var/lib -name '*holdfast*' -o -name 'clmgr*' -o -name '_clmgr' | grep -v '^usr/src\|^var/lib/dpkg' | sed 's/^/left: /' | sort
`

// The RPM packages are installed, upgraded and erased, including their scripts, in a copy of this machine's files.
// Owners, modes and links match the package, an administrator's file survives the upgrade, and a node's promises
// (/var/lib/holdfast) survive everything.
func TestRPM(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("an own root for rpm needs root")
	}
	if _, err := exec.LookPath("rpm"); err != nil {
		t.Skip("rpm is not installed: ", err)
	}
	haveNFPM(t)
	packages := t.TempDir()
	for _, version := range []string{"1.0.0", "1.1.0"} {
		must(t, "make", "-s", "-C", "../..", "package-built", "BIN="+*binDir, "DIST="+packages, "PACKAGE_VERSION="+version, "PACKAGE_PLATFORMS="+runtime.GOARCH, "FORMATS=rpm")
	}
	out := must(t, "unshare", "-m", "--propagation", "private", "sh", "-c", inRoot, "sh", t.TempDir(), packages)
	t.Log(out)
	for _, want := range []string{"holdfast:x:", "differs: \n", "clmgr (Holdfast)", "\nclmgr\n", "wants: holdfast-client = 1.0.0\n", "clRGinfo [", "cllab starts the nodes", "holdfast-1.1.0-1.", "holdfast-client-1.1.0-1.", "kept: # mine", "installed: \n"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in it", want)
		}
	}
	var left []string
	for line := range strings.Lines(out) {
		if path, ok := strings.CutPrefix(strings.TrimSpace(line), "left: "); ok {
			left = append(left, path)
		}
	}
	if got := strings.Join(left, " "); got != "etc/default/holdfast.rpmsave var/lib/holdfast" {
		t.Errorf("after the removal there are: %s", got)
	}
}
