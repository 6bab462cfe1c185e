package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// addPackagers gives an emulated node the stand-ins for mkinstallp and installp.
func addPackagers(t *testing.T, bin string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := fake.InstallPackagers(bin, self); err != nil {
		t.Fatal(err)
	}
}

func filesetLPAR(t *testing.T) *lpar {
	t.Helper()
	l := newLPAR(t, ksh(t))
	addPackagers(t, l.bin)
	return l
}

// typed runs a command line as the emulator's root, and fails the test unless the outcome matches fail.
func (l *lpar) typed(fail bool, line string) string {
	l.t.Helper()
	return l.run(fail, "-c", "AIXEMU_UID=0; export AIXEMU_UID; umask 077; "+line)
}

// makeFilesets returns the command that mkfilesets.sh advises.
func (l *lpar) makeFilesets(version string) (install string) {
	l.t.Helper()
	l.pack(version)
	temporary := l.t.TempDir()
	out := l.typed(false, "cd "+l.unpack("holdfast")+" && TMPDIR="+temporary+" "+l.shell+" ./mkfilesets.sh")
	_, install, found := strings.Cut(out, "Install a node with: ")
	if left, _ := os.ReadDir(temporary); !found || len(left) > 0 {
		l.t.Fatalf("it has left %v, and says: %s", left, out)
	}
	return strings.TrimSpace(install)
}

// refuses checks that a command line fails with a message, and changes nothing.
func (l *lpar) refuses(line, message string) {
	l.t.Helper()
	before := state(l.t, l.cfg) + l.files()
	if out := l.typed(true, line); !strings.Contains(out, message) || state(l.t, l.cfg)+l.files() != before {
		l.t.Errorf("%s: want %q: %s\nThere are %s", line, message, out, l.files())
	}
}

// livesThroughPackages installs version 1.1 over an archive of 1.0, upgrades it to 1.2, and removes it.
func (l *lpar) livesThroughPackages(install func(version string) string, remove string) {
	t, prefix := l.t, filepath.Join(l.root, "opt/holdfast")
	nodeFile := filepath.Join(l.root, "etc/holdfast/node.yaml")
	l.pack("1.0")
	script := filepath.Join(l.unpack("holdfast"), "install.sh")
	l.run(false, script, "install")
	write(t, nodeFile, "log_level: debug\n", 0o644)
	write(t, prefix+"/sbin/former", "", 0o755)
	write(t, prefix+"/holdfast.sha256", read(t, prefix+"/holdfast.sha256")+"0 sbin/former\n", 0o644)
	write(t, prefix+"/sbin/clstrmgrd", read(t, "/bin/sh"), 0o755) // a running program cannot be written over
	daemon := exec.CommandContext(t.Context(), prefix+"/sbin/clstrmgrd")
	if _, err := daemon.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = daemon.Wait() })
	change(t, l.cfg, func(w *fake.World) { w.Run.Running["clstrmgrES"] = fake.Process{PID: -1, Status: "active"} })

	for _, version := range []string{"1.1", "1.2"} {
		if out := l.typed(false, install(version)); !strings.Contains(out, "keep running: "+prefix+"/install.sh restart") {
			t.Errorf("the upgrade to %s says: %s", version, out)
		}
		l.says("usr/bin/clRGinfo", "clmgr "+version)
		l.says("opt/holdfast/sbin/clstrmgrd", "clstrmgrd "+version)
		installed(t, l.cfg, prefix+"/sbin")
		change(t, l.cfg, func(w *fake.World) {
			if p := w.Run.Running["clstrmgrES"]; p.Status != "active" {
				t.Errorf("the upgrade to %s has stopped the daemon: %+v", version, p)
			}
		})
	}
	l.refuses(l.shell+" "+script+" install", "Holdfast is installed as")
	l.refuses(l.shell+" "+script+" remove", "Holdfast is installed as")

	write(t, prefix+"/bin/clmgr", "#!/bin/sh\ncase $* in *LOCAL_NODE*) echo node1 ;; *) echo NORMAL ;; esac\n", 0o755)
	l.refuses(remove, "clmgr offline node node1")
	change(t, l.cfg, func(w *fake.World) { delete(w.Run.Running, "clstrmgrES") })
	l.typed(false, remove)
	if got := l.files(); got != "/etc/holdfast/node.yaml" || read(t, nodeFile) != "log_level: debug\n" {
		t.Errorf("after the removal there are %s", got)
	}
	change(t, l.cfg, func(w *fake.World) {
		if len(w.ODM.Subsystems) != 1 || len(w.ODM.Inittab) != 3 || len(w.ODM.Notify) != 0 || w.ODM.MigrationScript != "" {
			t.Errorf("after the removal: %+v %q %q", w.ODM.Subsystems, w.ODM.Inittab, w.ODM.Notify)
		}
	})
}

func TestFilesetsReplaceArchiveAndAreUpgradedAndRemoved(t *testing.T) {
	t.Parallel()
	l := filesetLPAR(t)
	l.livesThroughPackages(l.makeFilesets, "installp -ug holdfast.client")
}

func TestFilesetsOnNewMachine(t *testing.T) {
	t.Parallel()
	l := filesetLPAR(t)
	install := l.makeFilesets("0.1.2934")
	if !strings.Contains(install, "/holdfast.0.1.2934.0.bff ") {
		t.Errorf("the level is wrong: %s", install)
	}
	l.refuses(strings.Replace(install, "-agX", "-a", 1), "requires holdfast.client")

	write(t, l.root+"/opt/holdfast/rpm.list", "", 0o644)
	l.refuses(install, "installed as RPMs")
	l.typed(false, "rm "+l.root+"/opt/holdfast/rpm.list")

	l.typed(false, strings.Replace(install, "holdfast.server", "holdfast.client", 1))
	l.says("usr/bin/clstat", "clstat 0.1.2934")
	if files := l.files(); strings.Contains(files, "/opt/holdfast/sbin") || strings.Contains(files, " /etc/") || strings.HasPrefix(files, "/etc/") {
		t.Errorf("the commands alone: %s", files)
	}
	if closed := l.typed(false, "find "+l.root+"/opt/holdfast ! -perm -004"); closed != "" {
		t.Errorf("users cannot read %s", closed)
	}

	change(t, l.cfg, func(w *fake.World) {
		w.ODM.Subsystems["clstrmgrES"] = &fake.Subsystem{Path: "/usr/es/sbin/cluster/clstrmgr", Group: "cluster"}
		w.Run.Running["clstrmgrES"] = fake.Process{PID: -1, Status: "active"}
	})
	l.refuses(install, "PowerHA's clstrmgrES is active")
	change(t, l.cfg, func(w *fake.World) {
		delete(w.ODM.Subsystems, "clstrmgrES")
		delete(w.Run.Running, "clstrmgrES")
	})

	if out := l.typed(false, install); !strings.Contains(out, "start with: startsrc") || read(t, l.root+"/etc/holdfast/node.yaml") != read(t, "aix/node.yaml") {
		t.Errorf("the installation says: %s", out)
	}
	installed(t, l.cfg, l.root+"/opt/holdfast/sbin")
}

func TestFilesetsRefuseOlderDeadman(t *testing.T) {
	t.Parallel()
	l := filesetLPAR(t)
	write(t, l.root+"/opt/holdfast/bin/clmgr", "#!/bin/sh\n", 0o755)
	write(t, l.root+"/proc/4711/object/a.out", "older", 0o644)
	l.typed(false, "mkssys -s hfdeadman -p /opt/holdfast/sbin/cldeadman -u 0 -S -n 15 -f 9")
	change(t, l.cfg, func(w *fake.World) { w.Run.Running["hfdeadman"] = fake.Process{PID: 4711, Status: "active"} })
	l.refuses(l.makeFilesets("1.0"), "a deadman that is older")
}

func TestNoFilesetsFromBadInput(t *testing.T) {
	t.Parallel()
	l := filesetLPAR(t)
	try := func(before, want string) {
		t.Helper()
		dir := l.unpack("holdfast")
		out := l.typed(true, "cd "+dir+" && "+before+" ./mkfilesets.sh")
		if made, _ := filepath.Glob(dir + "/*.bff"); !strings.Contains(out, want) || len(made) > 0 {
			t.Errorf("%s: want %q, but it made %v, and says: %s", before, want, made, out)
		}
	}
	l.pack("1.0")
	try("AIXEMU_UID=205", "needs root")
	try("PATH=/usr/bin:/bin", "bos.adt.insttools")
	try("echo >>sbin/clstrmgrd &&", "damaged: sbin/clstrmgrd")
	// The stand-in refuses wrong templates.
	for edit, want := range map[string]string{"s/Bosboot/Reboot/": "Bosboot required", "s/^ *.etc.holdfast/.opt/": "does not match",
		"s/holdfast.client$/cluster.es.client/": "not named after", "s/client.admit/none/": "names no script"} {
		try("sed -i /filesets.template/d holdfast.sha256 && sed -i '"+edit+"' filesets.template &&", want)
	}
	l.pack("0.1.10000")
	try("", "cannot be a fileset's level")
}

// The RPMs are real, and Linux's rpm installs them below the emulator's root. AIX's rpm has not seen them.
func TestAIXRPMs(t *testing.T) {
	t.Parallel()
	nfpm, _ := filepath.Glob("../.cache/nfpm-v*")
	if _, err := exec.LookPath("rpm"); err != nil || len(nfpm) == 0 {
		t.Skip("it needs rpm, and make nfpm")
	}
	l := newLPAR(t, ksh(t))
	rpm := "rpm --dbpath " + t.TempDir() + " --define '_install_script_path " + l.bin + ":/usr/bin:/bin' "
	l.livesThroughPackages(func(version string) string {
		l.pack(version)
		c := exec.Command("package/aix-rpm.sh", l.archives, version)
		c.Env = append(os.Environ(), "NFPM="+nfpm[len(nfpm)-1])
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		client, server := l.archives+"/holdfast-client-"+version+"-1.aix7.2.ppc.rpm", l.archives+"/holdfast-"+version+"-1.aix7.2.ppc.rpm"
		header := l.typed(false, rpm+"-qp --qf '%{OS} %{ARCH} %{PAYLOADCOMPRESSOR} %{FILEGROUPNAME} ' --requires "+server)
		if !strings.Contains(header, "aix7.2 ppc gzip system ") || !strings.Contains(header, "holdfast-client = "+version) {
			t.Errorf("the header has: %s", header)
		}
		// This database lacks /bin/sh.
		return rpm + "-U --ignoreos --ignorearch --nodeps --noplugins --badreloc --relocate /opt=" + l.root + "/opt " + server + " " + client
	}, rpm+"-e --noplugins holdfast holdfast-client")
}

func TestSelftestMakesFilesets(t *testing.T) {
	t.Parallel()
	l, s := newLPAR(t, "sh"), newSelftest(t, "true")
	addPackagers(t, s.bin)
	if err := fake.Reconfigure(s.bin, func(c *fake.Config) { c.Root = l.root }); err != nil {
		t.Fatal(err)
	}
	l.pack("0.0.1")
	if err := os.Rename(l.unpack("holdfast"), filepath.Join(s.dir, "package")); err != nil {
		t.Fatal(err)
	}
	before := state(t, s.cfg)
	if out, err := s.run("0", ""); err != nil || strings.Contains(out, "have failed") || state(t, s.cfg) != before || l.files() != "" {
		t.Fatalf("%v: %s\nThere are %s", err, out, l.files())
	}
	previewed := false
	for line, r := range s.records() {
		previewed = previewed || strings.HasPrefix(line, "installp -pag ") && r.Status == 0 && strings.Contains(r.Out, "holdfast.server 0.0.1.0")
	}
	if !previewed {
		t.Errorf("the capture has no preview:\n%s", read(t, s.file))
	}
}
