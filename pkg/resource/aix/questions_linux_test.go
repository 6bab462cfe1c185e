package aix

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// Where the documentation is contradictory or silent, the executors must handle every possible answer (aix.Questions).

// each runs a test once per answer to a question, each time on a fresh node with the volume group vg0 varied on.
func each(t *testing.T, question string, test func(t *testing.T, m *machine)) {
	t.Helper()
	for _, a := range fake.Answers(question) {
		t.Run(question+"="+strings.ReplaceAll(a, " ", "_"), func(t *testing.T) {
			t.Parallel()
			m := machines(t, 1)[0]
			m.answer(question, a)
			m.must("varyonvg", "vg0")
			test(t, m)
		})
	}
}

// held starts a process that uses a file system of the node. The returned function reports whether it is alive.
func held(t *testing.T, m *machine, r executor.Resource) (lives func() bool) {
	t.Helper()
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	t.Cleanup(func() { _ = cmd.Process.Kill(); <-ended })
	m.change(func(w *fake.World) { w.Run.Busy[r.FileSystem.MountPoint] = []int{cmd.Process.Pid} })
	return func() bool {
		select {
		case <-ended:
			return false
		case <-time.After(10 * time.Second):
			return true
		}
	}
}

// The wording of umount's "busy" message in the C locale is uncertain.
func TestBusyFileSystemIsFreedRegardlessOfUmountMessage(t *testing.T) {
	each(t, "umount-busy", func(t *testing.T, m *machine) {
		x, r := m.sys.FileSystems(), m.fs(0)
		r.FileSystem.StopTimeout = 3 * time.Second
		started(t, x, r)
		lives := held(t, m, r)
		m.fault(fake.Fault{Command: "umount", Mode: "fail", Text: "umount: XYZZY", Times: 1})
		stopped(t, x, r)
		if lives() {
			t.Error("the process that held it still runs")
		}
	})
}

// If umount fails although nothing is mounted any more, fuser must not run: on a plain directory it would kill the
// users of /.
func TestFuserRunsOnlyOnMountedPaths(t *testing.T) {
	m := machines(t, 1)[0]
	m.must("varyonvg", "vg0")
	x, r := m.sys.FileSystems(), m.fs(0)
	r.FileSystem.StopTimeout = time.Nanosecond // it kills at once
	started(t, x, r)
	m.fault(fake.Fault{Command: "umount", Mode: "late", Text: "umount: Cannot find anything to unmount."})
	if err := x.unmount(t.Context(), r, time.Nanosecond); err != nil {
		t.Error(err)
	}
	if o := overlaps(m); len(o) > 0 {
		t.Error(o)
	}
}

// A file system that log replay cannot repair is checked, whether the message is in the C locale's form or has a
// number.
func TestDirtyFileSystemIsChecked(t *testing.T) {
	m := machines(t, 1)[0]
	m.must("varyonvg", "vg0")
	x, r := m.sys.FileSystems(), m.fs(0)
	for _, f := range []*fake.Fault{nil, {Command: "mount", Arg: "/dev/", Mode: "fail", Times: 1,
		Text: "mount: 0506-324 Kann nicht angehängt werden.\n0506-342 Der Superblock ist nicht sauber."}} {
		m.change(func(w *fake.World) {
			m.group(w, "vg0").Volumes["lv0"].Unclean = true
			if f != nil {
				w.Run.Faults = append(w.Run.Faults, f)
			}
		})
		if res := started(t, x, r); !strings.Contains(res.Detail, "checked first") {
			t.Error(res.Detail)
		}
		stopped(t, x, r)
	}
}

// mount must learn the log device either from /etc/filesystems or from its arguments.
func TestMountFindsLogDevice(t *testing.T) {
	each(t, "mount-log", func(t *testing.T, m *machine) {
		x, r := m.sys.FileSystems(), m.fs(0)
		point := r.FileSystem.MountPoint
		for what, change := range map[string]func(w *fake.World){
			"no entry": func(*fake.World) {},
			"an entry": func(w *fake.World) {
				w.ODM.FileSystems[point] = &fake.Stanza{Dev: "/dev/lv0", Log: "/dev/log0", Vfs: "jfs2", Mount: "false"}
			},
			"one for another device": func(w *fake.World) {
				w.ODM.FileSystems[point] = &fake.Stanza{Dev: "/dev/lv1", Log: "/dev/log1", Vfs: "jfs2", Mount: "false"}
			},
			"a log inside": func(w *fake.World) {
				delete(w.ODM.FileSystems, point)
				m.group(w, "vg0").Volumes["lv0"].Inline = true
			},
		} {
			m.change(func(w *fake.World) { m.group(w, "vg0").Volumes["lv0"].Inline = false; change(w) })
			for _, options := range []string{"", "rw,cio"} {
				r.FileSystem.Options = options
				res := x.Start(t.Context(), r)
				if res.Err != nil || res.Status != executor.Running {
					t.Errorf("%s, options %q: %+v", what, options, res)
				}
				if shown := m.must("mount"); !strings.Contains(shown, " /dev/lv0") || options != "" && !strings.Contains(shown, options) {
					t.Errorf("%s, options %q:\n%s", what, options, shown)
				}
				stopped(t, x, r)
			}
		}
	})
}

// lsfs shows "--" when there are no options. It must not be treated as an option.
func TestEmptyOptionsPlaceholderIsIgnored(t *testing.T) {
	each(t, "no-options", func(t *testing.T, m *machine) {
		m.nested()
		m.change(func(w *fake.World) {
			for _, s := range w.ODM.FileSystems {
				s.Options = ""
			}
		})
		if res := m.sys.AllFileSystems().Start(t.Context(), all(0)); res.Err != nil || res.Status != executor.Running {
			t.Errorf("%+v", res)
		}
	})
}

// LVM scripts may appear under their own name or their shell's, and programs with other names do their work.
func TestLVMLockHolderIsDetected(t *testing.T) {
	each(t, "script-name", func(t *testing.T, m *machine) {
		m.must("varyoffvg", "vg0")
		for _, at := range []string{"extendvg", "lsyncvg", "lmigratepp"} {
			m.change(func(w *fake.World) {
				w.ODM.Locks["vg0"], w.Run.LVM = &fake.Lock{Command: at}, []string{at}
			})
			refused(t, m.sys.VolumeGroups(), vg(0), "vg0 is locked", "while "+at+" runs")
		}
	})
}

// The messages of varyonvg and importvg for disks reserved by a dead node are undocumented.
func TestReservesAreBrokenRegardlessOfVaryonvgMessage(t *testing.T) {
	for _, a := range fake.Answers("reserved-disks") {
		t.Run(a, func(t *testing.T) {
			t.Parallel()
			m := machines(t, 1)[0]
			m.answer("reserved-disks", a)
			m.change(func(w *fake.World) {
				for _, d := range w.Shared.Disks {
					d.Policy, d.Reserve = "single_path", "node2"
				}
				m.group(w, "vg0").Volumes["newlv"] = &fake.Volume{Type: "jfs2"}
				m.group(w, "vg0").Timestamp = "61a5f0c81c2e7fff"
			})
			if res := started(t, m.sys.VolumeGroups(), vg(0)); !strings.Contains(res.Detail, "reserve of another node was broken") {
				t.Error(res.Detail)
			}
			if v := see(m, func(w *fake.World) []string { return w.ODM.Groups["vg0"].Volumes }); !contains(v, "newlv") {
				t.Errorf("what that node had changed is not learned: %v", v)
			}
			m.must("exportvg", "vg1")
			r := vg(1)
			r.VolumeGroup.AutoImport = true
			started(t, m.sys.VolumeGroups(), r)
		})
	}
}

// Both forms of a virtual adapter's link state are parsed, and so is ndp, whose format differs from arp's.
func TestVirtualAdaptersAndIPv6(t *testing.T) {
	each(t, "lan-state", func(t *testing.T, m *machine) {
		x := m.sys.ServiceIP()
		m.change(func(w *fake.World) { w.Run.Interfaces[0].NoLink, w.Run.Interfaces[1].NoLink = true, true })
		refused(t, x, ip(0), "en0 has no link", "en1 has no link")
		m.change(func(w *fake.World) { w.Run.Interfaces[1].NoLink = false })
		started(t, x, ip(0))
		r := executor.Resource{Kind: executor.KindServiceIP, Name: "svc6", IP: &executor.Address{Label: "svc6", Address: "fd00::50", Network: "net2", NodeAddress: "fd00::1/64"}}
		m.change(func(w *fake.World) { w.Shared.Foreign = []string{"fd00::50"} })
		refused(t, x, r, "in use on the network", "2:0:5e:10:0:1")
		m.change(func(w *fake.World) { w.Shared.Foreign = nil })
		started(t, x, r)
	})
}

// The parsers accept the output formats of every AIX level.
func TestParsersAcceptAllAIXLevels(t *testing.T) {
	for _, level := range []string{"7.1", "7.2", "7.3"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			m := machines(t, 1)[0]
			if err := fake.Reconfigure(m.dir, func(c *fake.Config) { c.Level = level }); err != nil {
				t.Fatal(err)
			}
			if out := m.must("oslevel", "-s"); !strings.HasPrefix(out, strings.ReplaceAll(level, ".", "")) {
				t.Error(out)
			}
			m.must("varyonvg", "vg0")
			g, err := parseLsvg(m.must("lsvg", "vg0"))
			if err != nil || fmt.Sprintf("%s %d %d %s %v", g.name, g.total, g.active, g.quorum, g.autoOn) != "vg0 2 2 2 (Enabled) false" {
				t.Errorf("%+v, %v", g, err)
			}
			if v := parseVolumes(m.must("lsvg", "-l", "vg0")); len(v) != 2 || v[0].kind != "jfs2log" || v[1].kind != "jfs2" {
				t.Errorf("%+v", v)
			}
		})
	}
}
