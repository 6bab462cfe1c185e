package deploy

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// An lpar is an emulated node with its own root directory, on which archives are unpacked and installed.
type lpar struct {
	t                 *testing.T
	shell, bin, root  string
	cfg               fake.Config
	archives, version string
}

func newLPAR(t *testing.T, shell string) *lpar {
	t.Helper()
	dir, cfg := emulator(t)
	cfg.Root = t.TempDir()
	if err := fake.Reconfigure(dir, func(c *fake.Config) { c.Root = cfg.Root }); err != nil {
		t.Fatal(err)
	}
	return &lpar{t: t, shell: shell, bin: dir, root: cfg.Root, cfg: cfg}
}

// pack builds archives with the `make packages` script, from programs that print their version.
func (l *lpar) pack(version string) {
	l.t.Helper()
	bin := l.t.TempDir()
	for _, p := range []string{"clmgr", "clstat", "clstrmgrd", "clworker", "cldeadman", "clsnmp", "fence_powervs"} {
		write(l.t, filepath.Join(bin, p), "#!/bin/sh\necho "+p+" "+version+"\n", 0o755)
	}
	l.archives, l.version = l.t.TempDir(), version
	c := exec.Command("package/aix.sh", bin, l.archives, version)
	c.Env = append(os.Environ(), "LINKS=clRGinfo lscluster clsmit halevel", "PLACES=cspoc/cl_clstop")
	if out, err := c.CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
}

func write(t *testing.T, path, text string, mode fs.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	// If a parallel test forked now, its child would have the file open, and running it would fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// unpack unpacks an archive and returns its directory.
func (l *lpar) unpack(name string) string {
	l.t.Helper()
	to := l.t.TempDir()
	archive := name + "-" + l.version + ".aix.ppc64.tar.gz"
	c := exec.Command("sh", "-c", "sha256sum -c "+archive+".sha256 && gunzip -c "+archive+" | tar -C "+to+" -xf -")
	c.Dir = l.archives
	if out, err := c.CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(to, name+"-"+l.version)
}

// run runs an install.sh and fails the test unless the outcome matches fail.
func (l *lpar) run(fail bool, script string, args ...string) string {
	l.t.Helper()
	c := exec.Command(l.shell, append([]string{script}, args...)...)
	c.Env = []string{"PATH=" + l.bin + ":/usr/bin:/bin", "HOLDFAST_ROOT=" + l.root}
	out, err := c.CombinedOutput()
	if (err != nil) != fail {
		l.t.Fatalf("%s %v: %v: %s", script, args, err, out)
	}
	return string(out)
}

// says runs an installed program under one of its names and checks its output.
func (l *lpar) says(name, want string) {
	l.t.Helper()
	out, err := exec.Command(filepath.Join(l.root, name)).CombinedOutput()
	if err != nil || strings.TrimSpace(string(out)) != want {
		l.t.Errorf("%s: %v: %q, want %q", name, err, out, want)
	}
}

// files lists all files and links below the root.
func (l *lpar) files() string {
	l.t.Helper()
	var out []string
	if err := filepath.WalkDir(l.root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			out = append(out, strings.TrimPrefix(path, l.root))
		}
		return err
	}); err != nil {
		l.t.Fatal(err)
	}
	return strings.Join(out, " ")
}

func TestAIXPackage(t *testing.T) {
	for _, shell := range shells(t)[2:] { // Korn shells only: /bin/ksh on AIX is always one
		t.Run(shell, func(t *testing.T) {
			l := newLPAR(t, shell)
			write(t, filepath.Join(l.root, "usr/sbin/lscluster"), "#!/bin/sh\necho of AIX\n", 0o755)
			l.pack("1.0")
			dir := l.unpack("holdfast")
			l.run(false, filepath.Join(dir, "install.sh"), "install")
			installed(t, l.cfg, filepath.Join(l.root, "opt/holdfast/sbin"))
			for name, want := range map[string]string{"usr/bin/clmgr": "clmgr 1.0", "usr/bin/clRGinfo": "clmgr 1.0", "usr/es/sbin/cluster/utilities/clRGinfo": "clmgr 1.0",
				"usr/es/sbin/cluster/utilities/clmgr": "clmgr 1.0", "usr/es/sbin/cluster/clstat": "clstat 1.0", "usr/sbin/lscluster": "of AIX",
				"usr/es/sbin/cluster/utilities/lscluster": "clmgr 1.0", "usr/es/sbin/cluster/cspoc/cl_clstop": "clmgr 1.0"} {
				l.says(name, want)
			}
			for _, none := range []string{"usr/bin/lscluster", "usr/bin/cl_clstop", "usr/es/sbin/cluster/utilities/clsmit"} {
				if _, err := os.Lstat(filepath.Join(l.root, none)); err == nil {
					t.Errorf("%s is there", none)
				}
			}
			for _, page := range []string{"man1/clmgr.1", "man1/clstat.1", "man8/clstrmgrd.8", "man5/node.yaml.5"} {
				if _, err := os.Stat(filepath.Join(l.root, "usr/share/man", page)); err != nil {
					t.Error(err)
				}
			}
			write(t, filepath.Join(l.root, "var/lib/holdfast/snapshots/before.yaml"), "name: shop\n", 0o600)
			if err := os.Remove(filepath.Join(l.root, "usr/es/sbin/cluster/snapshots/before.yaml")); err != nil {
				t.Errorf("PowerHA's directory does not lead to the snapshots: %v", err)
			}
			change(t, l.cfg, func(w *fake.World) {
				if w.ODM.MigrationScript != "holdfast_migrate" {
					t.Errorf("drmgr has %q", w.ODM.MigrationScript)
				}
			})
			nodeFile := filepath.Join(l.root, "etc/holdfast/node.yaml")
			if read(t, nodeFile) != read(t, "aix/node.yaml") {
				t.Error("the node file is not the one of the package")
			}

			// An upgrade keeps the administrator's changes and removes files that the new version no longer has.
			write(t, nodeFile, "log_level: debug\n", 0o644)
			if err := os.Chmod(nodeFile, 0o664); err != nil { // regardless of the umask
				t.Fatal(err)
			}
			if os.Geteuid() == 0 {
				if err := os.Chown(nodeFile, 1, 0); err != nil {
					t.Fatal(err)
				}
			}
			change(t, l.cfg, func(w *fake.World) { w.Run.Running["clstrmgrES"] = fake.Process{PID: -1, Status: "active"} })
			sums := filepath.Join(l.root, "opt/holdfast/holdfast.sha256")
			write(t, filepath.Join(l.root, "opt/holdfast/sbin/former"), "", 0o755)
			write(t, sums, read(t, sums)+"0 sbin/former\n", 0o644)
			l.pack("1.1")
			if out := l.run(false, filepath.Join(l.unpack("holdfast"), "install.sh"), "install"); !strings.Contains(out, "install.sh restart") || !strings.Contains(out, "is kept") {
				t.Errorf("the upgrade says %s", out)
			}
			l.says("usr/bin/clmgr", "clmgr 1.1")
			if read(t, nodeFile) != "log_level: debug\n" || strings.Contains(l.files(), "former") {
				t.Errorf("after the upgrade: %s; %s", read(t, nodeFile), l.files())
			}
			if info, err := os.Stat(nodeFile); err != nil || info.Mode().Perm() != 0o644 {
				t.Errorf("after the upgrade others can change the node file, and the daemon refuses it: %v %v", info.Mode(), err)
			}
			if err := config.CheckNodeFile(nodeFile); err != nil {
				t.Errorf("after the upgrade the daemon does not start: %v", err)
			}
			installed(t, l.cfg, filepath.Join(l.root, "opt/holdfast/sbin"))

			// Uninstall with the installed script.
			change(t, l.cfg, func(w *fake.World) { delete(w.Run.Running, "clstrmgrES") })
			l.run(false, filepath.Join(l.root, "opt/holdfast/install.sh"), "remove")
			if got := l.files(); got != "/etc/holdfast/node.yaml /usr/sbin/lscluster" {
				t.Errorf("after the removal there are %s", got)
			}
			change(t, l.cfg, func(w *fake.World) {
				if len(w.ODM.Subsystems) != 1 || len(w.ODM.Inittab) != 3 || len(w.ODM.Notify) != 0 || w.ODM.MigrationScript != "" {
					t.Errorf("after the removal: %+v %q %q", w.ODM.Subsystems, w.ODM.Inittab, w.ODM.Notify)
				}
			})
		})
	}
}

func TestAIXClientPackage(t *testing.T) {
	l := newLPAR(t, "sh")
	l.pack("1.0")
	l.run(false, filepath.Join(l.unpack("holdfast-client"), "install.sh"), "install")
	l.says("usr/bin/clstat", "clstat 1.0")
	if strings.Contains(l.files(), "clstrmgrd") || strings.Contains(l.files(), "/etc/") {
		t.Errorf("the commands alone: %s", l.files())
	}
	change(t, l.cfg, func(w *fake.World) {
		if len(w.ODM.Subsystems) != 1 {
			t.Errorf("subsystems for the commands alone: %+v", w.ODM.Subsystems)
		}
	})
}

// A damaged archive changes nothing.
func TestDamagedAIXPackageIsRejected(t *testing.T) {
	l := newLPAR(t, "sh")
	l.pack("1.0")
	dir := l.unpack("holdfast")
	write(t, filepath.Join(dir, "sbin/clstrmgrd"), "#!/bin/sh\necho clstrmg", 0o755)
	if out := l.run(true, filepath.Join(dir, "install.sh"), "install"); !strings.Contains(out, "damaged: sbin/clstrmgrd") || l.files() != "" {
		t.Errorf("%s; there are %s", out, l.files())
	}
}

// PowerHA's clstrmgrES is never changed, and its tools are not replaced.
func TestAIXPackageCoexistsWithPowerHA(t *testing.T) {
	for _, running := range []bool{true, false} {
		l := newLPAR(t, "sh")
		tool := filepath.Join(l.root, "usr/es/sbin/cluster/utilities/clRGinfo")
		write(t, tool, "#!/bin/sh\necho of PowerHA\n", 0o755)
		theirs := fake.Subsystem{Path: "/usr/es/sbin/cluster/clstrmgr", Group: "cluster"}
		change(t, l.cfg, func(w *fake.World) {
			copied := theirs
			w.ODM.Subsystems["clstrmgrES"] = &copied
			if running {
				w.Run.Running["clstrmgrES"] = fake.Process{PID: -1, Status: "active"}
			}
		})
		l.pack("1.0")
		script := filepath.Join(l.unpack("holdfast"), "install.sh")
		out := l.run(running, script, "install")
		if running {
			if !strings.Contains(out, "PowerHA") || strings.Contains(l.files(), "/opt/holdfast") {
				t.Errorf("beside an active PowerHA: %s; there are %s", out, l.files())
			}
			continue
		}
		ours := func(there bool) {
			t.Helper()
			change(t, l.cfg, func(w *fake.World) {
				if s := w.ODM.Subsystems["clstrmgrES"]; s == nil || *s != theirs {
					t.Errorf("PowerHA's subsystem is now %+v", s)
				}
				if s := w.ODM.Subsystems["holdfast"]; (s != nil) != there {
					t.Errorf("our subsystem: %+v", s)
				}
			})
			l.says("usr/es/sbin/cluster/utilities/clRGinfo", "of PowerHA")
		}
		ours(true)
		l.run(false, script, "remove")
		ours(false)
	}
}

// The packaged node file shows the defaults for AIX.
func TestAIXNodeFileMatchesDefaults(t *testing.T) {
	sameNode(t, "aix/node.yaml", "system: aix\n"+read(t, "aix/node.yaml"), "system: aix\n")
}

// The installed programs and /proc are stand-ins. Their answers are those of the releases, which the lab tests use.
func TestAIXPackageRefusesOlderMembersAndDeadmen(t *testing.T) {
	const lastRelease, turns = "OWNER", `{"cluster": {"knows_turns": true}}`
	for name, c := range map[string]struct{ help, status, deadman, says string }{
		"the last release":        {lastRelease, turns, "installed", ""},
		"an older member":         {lastRelease, "{}", "installed", "a member that is older than 0.1.2934"},
		"its older deadman":       {lastRelease, turns, "older", "stopsrc -s hfdeadman"},
		"only an older deadman":   {"", "", "installed", "stopsrc -g holdfast"},
		"an older one, stopped":   {"", "", "", ""},
		"this release, once more": {"new_data", "{}", "older", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLPAR(t, "sh")
			write(t, l.root+"/opt/holdfast/bin/clmgr", "#!/bin/sh\n[ $1 = help ] && exec echo "+c.help+"\necho '"+c.status+"'\n", 0o755)
			write(t, l.root+"/opt/holdfast/sbin/cldeadman", "installed", 0o755)
			if c.status != "" {
				write(t, l.root+"/var/run/holdfast/clstrmgrd.sock", "", 0o600)
			}
			if c.deadman != "" {
				write(t, fmt.Sprint(l.root, "/proc/", os.Getpid(), "/object/a.out"), c.deadman, 0o644)
				l.run(false, "-c", "mkssys -s hfdeadman -p /opt/holdfast/sbin/cldeadman -u 0 -S -n 15 -f 9")
				change(t, l.cfg, func(w *fake.World) { w.Run.Running["hfdeadman"] = fake.Process{PID: os.Getpid(), Status: "active"} })
			}
			l.pack("1.0")
			before := l.files()
			out := l.run(c.says != "", filepath.Join(l.unpack("holdfast"), "install.sh"), "install")
			if !strings.Contains(out, c.says) || (l.files() == before) != (c.says != "") {
				t.Errorf("%s\nThe files are: %s", out, l.files())
			}
		})
	}
}
