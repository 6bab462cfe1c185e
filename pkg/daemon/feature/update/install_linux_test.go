package update

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/update/install"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

const source, oldLevel, newLevel = "aix730202lpp", "7300-02-01-2346", "7300-02-02-2420"

// The test binary stands in for the AIX commands and for "clworker update".
func TestMain(m *testing.M) {
	switch {
	case fake.Called(os.Args[0]):
		os.Exit(fake.Main(os.Args))
	case len(os.Args) > 1 && os.Args[1] == "update":
		os.Exit(install.Work(os.Args[2:], os.Stderr))
	}
	findWorker = os.Executable
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%q is missing in: %s", w, text)
		}
	}
}

// onAIX runs f with two emulated nodes. n2 is updated first.
func onAIX(t *testing.T, name string, f func(t *testing.T, r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, "n1", "n2")
			for _, n := range r.names {
				dir := t.TempDir()
				must(t, fake.Install(dir, "/bin/sh", fake.ExampleClient(n))) // never run; the runner simulates them
				r.nodes[n].needs.NIM = orders.NIM{CommandDir: dir, Root: dir}
			}
			r.work = func(dir string) int {
				return install.Install(t.Context(), dir, nim.Options{Runner: fake.Runner{}, Tell: func(string) {}})
			}
			r.inspect = func(c executor.Command) executor.Outcome {
				var out strings.Builder
				err := install.InspectWith(t.Context(), nim.Options{Runner: fake.Runner{}}, c.Args[0], bytes.NewReader(c.Stdin), &out)
				return executor.Outcome{Executed: true, Output: out.String(), Err: err}
			}
			time.Sleep(10 * time.Second)
			f(t, r)
		})
	})
}

// aix changes a node's machine, and returns it.
func (r *rig) aix(node string, changes ...func(*fake.State)) (now *fake.State) {
	must(r.t, fake.Change(r.nodes[node].needs.NIM.CommandDir, func(s *fake.State) {
		for _, f := range changes {
			f(s)
		}
		now = s
	}))
	return now
}

func (r *rig) install(name string, dry bool, disks ...string) api.Reply {
	q := api.Request{ID: rand.Text(), Update: &api.NewUpdate{LPPSource: name, DryRun: dry, Disks: strings.Join(disks, ",")}}
	reply, err := r.nodes[r.Member("n2").Leader()].Begin(r.t.Context(), api.Caller{User: "root"}, q)
	must(r.t, err)
	return reply
}

func TestUpdateFromLPPSource(t *testing.T) {
	onAIX(t, "twice", func(t *testing.T, r *rig) {
		says(t, r.install("nothing", false).Refused, "node n1", "no resource called nothing")
		says(t, r.install(source, false).Refused, "DISK=n1:hdisk1,n2:hdisk1.")
		says(t, r.install(source, false, "n2:hdisk1").Refused, "DISK=n2:hdisk1,n1:hdisk1.")
		says(t, r.install(source, false, "n9:hdisk1").Refused, "names no node")
		says(t, r.install(source, false, "hdisk1", "n2:hdisk7").Refused, "node n2", "no such disk")
		says(t, r.install(source, false, "hdisk0").Refused, "belongs to the volume group rootvg")
		says(t, r.install(source, true, "hdisk1", "n2:none").Sentence+".", "rootvg: hdisk1 on n1.")
		says(t, r.install(source, true, "hdisk1").Sentence, "hdisk1 on n1, hdisk1 on n2")
		if calls := r.aix("n2").Calls; len(calls) > 0 {
			t.Errorf("a dry run did %q", calls)
		}
		r.install(source, false, "n1:hdisk1", "n2:hdisk1")
		for _, n := range r.until("success").Nodes {
			s := r.aix(n.Node)
			if s.Level != newLevel || s.Disk(n.OldSystem).Level != oldLevel || s.BootDisk != "hdisk0" {
				t.Errorf("%+v: %+v", n, s)
			}
			says(t, s.Disk("hdisk1").Excluded, "/raft/\n")
		}
		says(t, r.install(source, false).Refused, "older copy", "alt_rootvg_op -X")
		remove := func(s *fake.State) { s.Disk("hdisk1").Group = "" }
		r.aix("n1", remove, func(s *fake.State) { // a blank disk comes before the one with the copy
			s.Disks = slices.Insert(s.Disks, 1, &fake.Disk{Name: "hdisk5", ID: "blank-of-n1", MiB: s.Disks[1].MiB})
			must(t, s.WriteDisk("hdisk5", ""))
		})
		r.aix("n2", remove, func(s *fake.State) { must(t, s.WriteDisk("hdisk1", "an exported volume group")) })
		reply := r.install(source, true)
		says(t, reply.Sentence+".", "rootvg: hdisk1 on n1.")
		says(t, strings.Join(reply.Warnings, ""), "node n2", "may hold data")
	})
}

func TestUnsuitableDisksGetNoRootvgCopy(t *testing.T) {
	for why, change := range map[string]func(*fake.State){
		"shared with node n1": func(s *fake.State) { // through a virtual I/O server
			s.Disks[1].ID = "533E2A11n101IBMsas" + strings.Repeat(" ", 40) + "05VDASD03AIXvscsi"
		},
		"no unique id":  func(s *fake.State) { s.Disks[1].ID = "" },
		"has a PVID":    func(s *fake.State) { s.Disks[1].PVID = "00f6050a2cd79ef8" },
		"volume groups": func(s *fake.State) { s.Disks[1].Group = "datavg" },
		"not blank":     func(s *fake.State) { must(t, s.WriteDisk("hdisk1", strings.Repeat("\x00", 1<<20)+"x")) },
		"has 1024 MiB":  func(s *fake.State) { s.Disks[1].MiB = 1024 },
		"mirrored":      func(s *fake.State) { s.Mirrored = true },
	} {
		onAIX(t, why, func(t *testing.T, r *rig) {
			r.aix("n2", change)
			says(t, r.install(source, false, "n1:none", "hdisk1").Refused, "node n2 cannot copy rootvg", strings.TrimSuffix(why, "s"))
			says(t, strings.Join(r.install(source, false, "n1:none").Warnings, ""), "n2 is updated without a copy", why)
			r.until("done")
			if s := r.aix("n2"); s.Level != newLevel || strings.Contains(strings.Join(s.Calls, ""), "alt_disk") {
				t.Errorf("%s after %q", s.Level, s.Calls)
			}
		})
	}
}

func TestClusterDisksGetNoRootvgCopy(t *testing.T) {
	d := &cluster.Definition{Repositories: []cluster.Repository{{Device: "/dev/rhdisk1"}, {Device: "/dev/hdisk2"}},
		RawDisks:     []cluster.RawDisk{{Device: "03"}},
		VolumeGroups: []cluster.VolumeGroup{{PhysicalVolumes: []string{"04"}}}}
	var disks []rules.Disk
	for n := range strings.SplitSeq("12345", "") {
		disks = append(disks, rules.Disk{Name: "hdisk" + n, ID: n, PVID: "0" + n})
	}
	if own, _ := rules.OwnDisks("n1", map[string][]rules.Disk{"n1": disks}, reserved(d)); len(own) != 1 {
		t.Errorf("%+v", own)
	}
}

// Each failure explains how to roll back and leaves nothing mounted. After the repair, the copy still has the old
// system.
func TestFailedInstallations(t *testing.T) {
	const nothing, boot = "No update was installed on node n2", "bootlist -m normal hdisk1"
	fault := func(command, arg, mode, text string) func(*fake.State) {
		return func(s *fake.State) {
			s.Faults = []*fake.Fault{{Command: command, Arg: arg, Mode: mode, Text: text}}
			if command == "install_all_updates" { // the preview passes
				s.Faults = append([]*fake.Fault{{Command: command, Arg: "-p -Y", Mode: "lie",
					Text: "install_all_updates: Result = SUCCESS"}}, s.Faults...)
			}
		}
	}
	for _, c := range []struct {
		reason, advice string
		change         func(*fake.State)
	}{
		{"emgr -r -L", nothing, func(s *fake.State) { s.Fixes = []string{"IJ50424s7a"} }},
		{"clmgr verify nim", nothing, fault("mount", "", "fail", "mount: 1831-011 access denied")},
		{"alt_disk_inst.log", nothing, fault("alt_disk_copy", "", "late", "bosboot failed")},
		{"has no copy", nothing, fault("alt_disk_copy", "", "lie", "")},
		{"install_all_updates.log", boot, fault("install_all_updates", "", "late", "Result = FAILURE")},
		{"does not report success", boot, fault("install_all_updates", "", "lie", "")},
		{"do not fit together", boot, fault("lppchk", "", "fail", "bos.rte 7.3.2.1 (not installed)")},
	} {
		onAIX(t, c.reason, func(t *testing.T, r *rig) {
			r.aix("n2", c.change)
			r.install(source, false, "hdisk1")
			u := r.until("failed")
			says(t, u.Nodes[1].Reason, c.reason)
			says(t, u.Advice, c.advice)
			s := r.aix("n2", func(s *fake.State) { s.Faults, s.Fixes = nil, nil })
			if len(s.Mounts)+len(s.Allocated["n2"])+len(r.aix("n1").Calls) > 0 ||
				c.advice == nothing && (s.Level != oldLevel || s.Disks[1].Group != "") {
				t.Errorf("something is left: %+v", s)
			}
			_, err := r.nodes["n1"].Resume(t.Context(), api.Caller{}, api.Request{})
			must(t, err)
			r.until("done")
			if s := r.aix("n2"); s.Level != newLevel || s.Disks[1].Level != oldLevel {
				t.Errorf("level %s, copy %+v", s.Level, s.Disks[1])
			}
		})
	}
}

func TestTargetDiskIsRechecked(t *testing.T) {
	for why, change := range map[string]func(*fake.State){
		"not blank":          func(s *fake.State) { must(t, s.WriteDisk("hdisk1", "a database")) },
		"no longer the disk": func(s *fake.State) { s.Disks[1].ID = "another" },
	} {
		onAIX(t, why, func(t *testing.T, r *rig) {
			r.install(source, false, "hdisk1")
			r.aix("n1", change)
			says(t, r.until("failed").Nodes[0].Reason, why)
			if s := r.aix("n1"); s.Level != oldLevel || s.Disks[1].Level != "" {
				t.Errorf("%q", s.Calls)
			}
		})
	}
}

// The wrapper, the installer and the AIX commands run as real processes, as on a node.
func TestInstallerRunsAsRealProcess(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	dir, s := t.TempDir(), fake.ExampleClient("n1")
	bin := filepath.Join(dir, "bin")
	must(t, fake.Install(bin, self, s))
	must(t, durable.Save(filepath.Join(dir, orders.InstallFile), orders.FileFormat, &orders.Install{Run: "r", Source: source, StateDir: dir,
		CommandDir: bin, Root: bin, Disk: rules.Disk{Name: "hdisk1", ID: s.Disks[1].ID}}))
	shell := exec.CommandContext(t.Context(), "/bin/sh", "-c", wrapper, "sh", dir, self, "update", dir)
	out, err := shell.CombinedOutput()
	must(t, err)
	u := &Updates{needs: Needs{StateDir: dir, OutputDir: dir}}
	if a := u.program(dir, answer{}); a.Exit != rules.RebootNeeded || !u.reached("r").Copied {
		t.Errorf("%+v: %s", a, out)
	}
}

func TestUpdateIsRefusedWithoutClworker(t *testing.T) {
	onAIX(t, "survey", func(t *testing.T, r *rig) {
		r.inspect = func(c executor.Command) executor.Outcome {
			return executor.Outcome{Exit: -1, Err: &fs.PathError{Op: "fork/exec", Path: c.Path, Err: syscall.ENOENT}}
		}
		says(t, r.install(source, false).Refused, "node n1", "clworker is missing", "Install the package")
	})
}
