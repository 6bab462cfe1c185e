package installed

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestRealPackageManager(t *testing.T) {
	if _, ok := here(); !ok {
		t.Skip("neither dpkg nor rpm is here")
	}
	own := filepath.Join(t.TempDir(), "s*")
	got, err := Origins(t.Context(), []string{"/usr/bin/sed", "/bin/sed", "/usr/bin/se*", own})
	if want := (map[string]Origin{"/usr/bin/sed": Intact, "/bin/sed": Intact, "/usr/bin/se*": Unowned, own: Unowned}); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

// The real dpkg verifies a package in a root of its own.
func TestReportOfDpkg(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("dpkg is not here")
	}
	const script = `cd "$0" && mkdir -p p/DEBIAN p/etc p/opt root/var/lib/dpkg && for f in etc/conf opt/intact opt/gone 'opt/cut off'; do echo text >"p/$f"; done &&
printf 'Package: p\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n' >p/DEBIAN/control && echo /etc/conf >p/DEBIAN/conffiles &&
dpkg-deb -b p p.deb >&2 && dpkg --force-not-root --force-bad-path --log=log --root="$0/root" -i p.deb >&2 &&
rm root/opt/gone && : >'root/opt/cut off' && echo more >>root/etc/conf && { dpkg --root="$0/root" --verify p; true; }`
	c := exec.Command("sh", "-c", script, t.TempDir())
	c.Env = append(os.Environ(), "LC_ALL=C")
	report, err := c.Output()
	if want := (map[string]bool{"/etc/conf": true, "/opt/gone": true, "/opt/cut off": true}); err != nil || !maps.Equal(changedIn(string(report)), want) {
		t.Errorf("%v: %s", err, report)
	}
}

// These lines have the form of rpm(8), "VERIFY OPTIONS". Another time or mode is no other content.
func TestReportOfRPM(t *testing.T) {
	got := changedIn("S.5....T.  c /etc/a\n.......T.    /usr/bin/b\n.M.......    /usr/bin/c\nmissing   c /etc/d (Permission denied)\n")
	if want := (map[string]bool{"/etc/a": true, "/etc/d": true}); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
