package pkgdb

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// files makes the content of a package in the directory p. spoil changes it after its installation.
const (
	files = `mkdir -p p/etc p/opt p/usr/bin && for f in etc/conf opt/intact opt/gone 'opt/cut off' 'opt/a (b)' opt/touched usr/bin/tool; do echo text >"p/$f"; done`
	spoil = `cd root && rm opt/gone && : >'opt/cut off' && echo next >'opt/a (b)' && echo more >>etc/conf && touch -d 2001-01-01 opt/touched &&
chmod 600 opt/touched && : >opt/own`
)

func shell(t *testing.T, dir, script string) {
	t.Helper()
	c := exec.Command("sh", "-c", script)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// tryManager installs a package in a root of its own, asks about its files, and then ruins the database.
func tryManager(t *testing.T, m manager, install, ruin string) {
	dir := t.TempDir()
	shell(t, dir, files+" && "+install+" && "+spoil)
	m.options = []string{"--root=" + dir + "/root"}
	want := map[string]Origin{"/etc/conf": Changed, "/opt/gone": Changed, "/opt/cut off": Changed, "/opt/a (b)": Changed, "/opt/intact": Intact,
		"/opt/touched": Intact, "/usr/bin/tool": Intact, "/opt/own": Unowned, "/opt/never": Unowned, "/opt/in*": Unowned, "relative": Unowned}
	paths := slices.Sorted(maps.Keys(want))
	if got, err := m.origins(t.Context(), paths); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	shell(t, dir, ruin)
	if got, err := m.origins(t.Context(), paths); err == nil {
		t.Errorf("a ruined database gives %v", got)
	}
}

func TestRealDpkg(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("dpkg is not here")
	}
	tryManager(t, dpkg, `mkdir -p p/DEBIAN root/var/lib/dpkg &&
printf 'Package: p\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n' >p/DEBIAN/control && echo /etc/conf >p/DEBIAN/conffiles &&
dpkg-deb -b p p.deb && dpkg --force-not-root --force-bad-path --log=log --root="$PWD/root" -i p.deb`, "echo ruined >root/var/lib/dpkg/status")
}

func TestRealRPM(t *testing.T) {
	if _, err := exec.LookPath("rpmbuild"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and rpmbuild")
	}
	const spec = `Name: p
Version: 1
Release: 1
Summary: none
License: none
BuildArch: noarch
AutoReqProv: no
%description
%install
cp -a %{_topdir}/p/. %{buildroot}
%files
%config /etc/conf
/opt/*
/usr/bin/tool
`
	// Without a HOME, Debian's rpm finds the same database as the queries do.
	tryManager(t, rpm, `printf %s '`+spec+`' >p.spec && rpmbuild -bb --define "_topdir $PWD" --define '__os_install_post %nil' p.spec &&
env -u HOME rpm --root="$PWD/root" --define '_pkgverify_level none' -i RPMS/noarch/p-1-1.noarch.rpm`,
		`find root -name rpmdb.sqlite -o -name Packages -o -name Packages.db -o -name Basenames | while read -r f; do rm -f "$f"-*; echo ruined >"$f"; done`)
}

func TestUnknownReportIsAnError(t *testing.T) {
	for _, report := range []string{"package p is not installed\n", "{}\n", "S.5....T.  c\n"} {
		if got, err := changedIn(report); err == nil {
			t.Errorf("%q gives %v", report, got)
		}
	}
}
