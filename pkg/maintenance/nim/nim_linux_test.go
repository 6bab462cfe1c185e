package nim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// The test binary emulates NIM's commands when it is invoked under their names.
func TestMain(m *testing.M) {
	if fake.Called(os.Args[0]) {
		os.Exit(fake.Main(os.Args))
	}
	os.Exit(m.Run())
}

// A master is an emulated NIM master, with its resources below a test directory.
type master struct {
	*Machine
	t    *testing.T
	dir  string // of the commands
	root string
	said []string
}

func newMaster(t *testing.T, change func(*fake.State)) *master {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	m := &master{t: t, dir: t.TempDir(), root: t.TempDir()}
	s := fake.Example()
	for _, o := range s.Objects { // its locations are below the test's directory
		if l := o.Get("location"); l != "" {
			o.Set("location", filepath.Join(m.root, l))
		}
	}
	if change != nil {
		change(s)
	}
	if err := fake.Install(m.dir, program, s); err != nil {
		t.Fatal(err)
	}
	m.Machine = New(Options{Runner: fake.Runner{}, CommandDir: m.dir, Root: m.root, Patience: 300 * time.Millisecond, Pace: time.Millisecond, Answer: 300 * time.Millisecond,
		Reach: func(string, int) string { return nowhere(t) }, Tell: func(s string) { m.said = append(m.said, s) }})
	return m
}

// nowhere returns a port on which nothing listens: this test bound it a moment ago.
func nowhere(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func (m *master) change(f func(*fake.State)) {
	m.t.Helper()
	if err := fake.Change(m.dir, f); err != nil {
		m.t.Fatal(err)
	}
}

// state returns a copy of NIM's state, and the calls separately.
func (m *master) state() (text string, calls []string) {
	m.t.Helper()
	m.change(func(s *fake.State) {
		calls, s.Calls = s.Calls, nil
		for _, o := range s.Objects {
			text += fmt.Sprintln(o.Name, o.Attrs)
		}
		text += fmt.Sprint(s.Allocated, s.Mounts)
	})
	return text, calls
}

func (m *master) file(name, text string) string {
	m.t.Helper()
	path := filepath.Join(m.root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return path
}

// iso creates an emulated installation medium with the given level of the base system.
func (m *master) iso(level string) string {
	return m.file("AIX.iso", `{"installp/ppc/bos": "`+level+`", "installp/ppc/bos.64bit": "`+level+`"}`)
}

func (m *master) files() []string {
	var out []string
	_ = filepath.WalkDir(m.root, func(path string, _ os.DirEntry, _ error) error {
		out = append(out, path)
		return nil
	})
	return out
}

// This test runs the commands as real processes, as clmgr does.
func TestImportCreatesLppSourceAndSPOT(t *testing.T) {
	t.Parallel()
	m := newMaster(t, nil)
	m.o.Runner = executortest.Runner(t, "none")
	source, spot, err := m.Import(t.Context(), Import{Name: "aix7302", Images: []string{m.iso("7.3.2.0")}, Dir: filepath.Join(m.root, "nim")})
	if err != nil {
		t.Fatal(err)
	}
	if source.Get("simages") != "yes" || spot.Name != "aix7302_spot" || spot.Level().String() != "7300-02-00" || !spot.Ready() {
		t.Errorf("%+v, %+v", source, spot)
	}
	m.change(func(s *fake.State) {
		if len(s.Mounts) > 0 {
			t.Errorf("left mounted: %v", s.Mounts)
		}
	})
}

// faults are the ways in which NIM can fail an operation. Each must produce an error that says what to do, and leave
// nothing behind.
var faults = []struct {
	name  string
	fault fake.Fault
	says  []string
}{
	{"an error three deep", fake.Fault{Command: "nim", Mode: "fail", Exit: 1, Text: `0042-001 nim: processing error encountered on "master":
   0042-001 m_mkbosi: processing error encountered on "aix01":
   warning: 0042-175 c_mkbosi: An unexpected result was returned by the
        "/usr/sbin/mount" command:

mount: 1831-011 access denied for nim:/export/nim/mksysb
mount: 1831-008 giving up on:
nim:/export/nim/mksysb
rc=175`}, []string{"access denied for nim:/export/nim/mksysb", "1831-011", "clmgr verify nim"}},
	{"status 0 with an error", fake.Fault{Command: "nim", Mode: "lie", Text: "0042-001 nim: processing error encountered on \"master\":\n   0042-154 c_stat: the file does not exist"}, []string{"does not exist", "nim.log"}},
	{"status 0, and nothing was done", fake.Fault{Command: "nim", Mode: "lie"}, []string{"reported success", "nim.log"}},
	{"an object that cannot be used", fake.Fault{Command: "nim", Arg: "define", Mode: "half", Exit: 175, Text: "0042-175 c_mk: An unexpected result was returned by the \"/usr/sbin/installp\" command: No space left on device"},
		[]string{"No space left"}},
	{"done, and reported as failed", fake.Fault{Command: "nim", Arg: "-o define", Mode: "late", Exit: 175, Times: 1, Text: "0042-175 c_mk: An unexpected result"}, []string{"unexpected result"}},
	{"locked for longer than anybody waits", fake.Fault{Command: "nim", Mode: "fail", Exit: 207, Text: "0042-001 nim: processing error encountered on \"master\":\n   0042-207 m_showres: Unable to allocate the resource to master."},
		[]string{"Another operation uses the object"}},
}

func TestFailedDefineLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for _, c := range faults {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMaster(t, nil)
			script := m.file("bid", "CONSOLE=Default")
			before, _ := m.state()
			files := m.files()
			fault := c.fault
			if fault.Arg == "" {
				fault.Arg = "-o define"
			}
			m.change(func(s *fake.State) { s.Faults = append(s.Faults, &fault) })
			_, err := m.Define(t.Context(), NewResource{Name: "bid1", Type: "bosinst_data", Location: script})
			m.check(err, c.says)
			if now, _ := m.state(); now != before || !slices.Equal(m.files(), files) {
				t.Errorf("something is left:\n%s\n%s", now, before)
			}
		})
	}
}

// check expects an error that contains the given words.
func (m *master) check(err error, says []string) {
	m.t.Helper()
	if err == nil {
		m.t.Fatal("it was taken for done")
	}
	for _, s := range says {
		if !strings.Contains(err.Error(), s) {
			m.t.Errorf("%q is missing in: %v", s, err)
		}
	}
}

func TestFailedImportLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for i, c := range faults {
		for _, step := range []string{"-t spot", "-t lpp_source"}[:1+i%2] { // the second step differs from the first in only one place
			t.Run(step+", "+c.name, func(t *testing.T) {
				t.Parallel()
				m := newMaster(t, nil)
				image := m.iso("7.3.2.0")
				before, _ := m.state()
				fault := c.fault
				fault.Arg = step
				m.change(func(s *fake.State) { s.Faults = append(s.Faults, &fault) })
				_, _, err := m.Import(t.Context(), Import{Name: "new", Images: []string{image}, Dir: filepath.Join(m.root, "nim")})
				m.check(err, c.says)
				now, _ := m.state()
				left, _ := filepath.Glob(filepath.Join(m.root, "nim", "*", "new*"))
				if now != before || len(left) > 0 {
					t.Errorf("something is left: %v\n%s\n%s", left, now, before)
				}
			})
		}
	}
}

// An operation waits for a temporarily locked object, and tells the user why.
func TestOperationWaitsForLockedObject(t *testing.T) {
	t.Parallel()
	m := newMaster(t, nil)
	fault := faults[len(faults)-1].fault
	fault.Times = 3
	m.change(func(s *fake.State) { s.Faults = append(s.Faults, &fault) })
	m.o.Patience = time.Minute
	if _, err := m.Define(t.Context(), NewResource{Name: "b", Type: "script", Location: m.file("s", "#!/bin/ksh")}); err != nil {
		t.Fatal(err)
	}
	if len(m.said) != 3 || !strings.Contains(m.said[0], "waiting for another NIM operation") {
		t.Errorf("%q", m.said)
	}
}

// Mistakes that NIM would detect late, or not at all, are refused before anything is done.
func TestRefusals(t *testing.T) {
	t.Parallel()
	set := func(name, attr, value string) func(*fake.State) {
		return func(s *fake.State) { s.Object(name).Set(attr, value) }
	}
	for name, c := range map[string]struct {
		state func(*fake.State)
		do    func(m *master, ctx context.Context) error
		says  string
	}{
		"a medium newer than the master": {nil, func(m *master, ctx context.Context) error {
			_, _, err := m.Import(ctx, Import{Name: "new", Images: []string{m.iso("7.3.3.0")}, Dir: m.root})
			return err
		}, "update it first"},
		"no room": {func(s *fake.State) { s.FreeMiB = map[string]int64{"/": 100} }, func(m *master, ctx context.Context) error {
			image := m.iso("7.3.2.0")
			m.change(func(s *fake.State) { s.FreeMiB = map[string]int64{m.root: 100} })
			_, _, err := m.Import(ctx, Import{Name: "new", Images: []string{image}, Dir: m.root})
			return err
		}, "Make the file system larger"},
		"a medium without a base system": {nil, func(m *master, ctx context.Context) error {
			_, _, err := m.Import(ctx, Import{Name: "new", Images: []string{m.file("x.iso", `{"installp/ppc/openssh": "9"}`)}, Dir: m.root})
			return err
		}, "no base system"},
		"a name that is taken": {nil, func(m *master, ctx context.Context) error {
			_, err := m.Define(ctx, NewResource{Name: "aix01", Type: "script", Location: m.file("s", "x")})
			return err
		}, "standalone called aix01 already"},
		"a name that no shell should see": {nil, func(m *master, ctx context.Context) error {
			_, err := m.Define(ctx, NewResource{Name: "-F", Type: "script", Location: m.file("s", "x")})
			return err
		}, "at most 39 letters"},
		"a file that is not there": {nil, func(m *master, ctx context.Context) error {
			_, err := m.Define(ctx, NewResource{Name: "s", Type: TypeImage, Location: "/no/such"})
			return err
		}, "Copy the mksysb to the master first"},
		"the last SPOT of an image": {nil, func(m *master, ctx context.Context) error {
			_, err := m.Deletable(ctx, "aix730202spot")
			return err
		}, "only SPOT with which the image aix01_sysb"},
		"a SPOT that is in use": {func(s *fake.State) {
			set("aix730202spot", "alloc_count", "1")(s)
			s.Allocated = map[string][]string{"aix02": {"aix730202spot"}}
		}, func(m *master, ctx context.Context) error {
			return m.Modify(ctx, "aix730202spot", Change{From: "aix730202lpp"})
		}, "in use by aix02"},
		"a SPOT older than the image": {set("aix01_sysb", "oslevel_s", "7300-02-03-2500"), func(m *master, ctx context.Context) error {
			_, err := m.Install(ctx, Installation{Client: "aix01", Image: "aix01_sysb", SPOT: "aix730202spot"})
			return err
		}, "would fail after the disk was overwritten"},
		"no SPOT that is new enough": {set("aix01_sysb", "oslevel_s", "7300-02-03-2500"), func(m *master, ctx context.Context) error {
			_, err := m.Install(ctx, Installation{Client: "aix01", Image: "aix01_sysb"})
			return err
		}, "no SPOT of level 7300-02-03"},
		"a client on which something runs": {set("aix01", "Cstate", "customization is being performed"), func(m *master, ctx context.Context) error {
			return m.Update(ctx, Update{Client: "aix01", Source: "aix730202lpp"})
		}, "clmgr clear nim_client aix01"},
		"a client whose name does not resolve back": {func(s *fake.State) { s.Hosts["aix03"], s.Back = "10.1.1.3", map[string]string{"10.1.1.3": "other"} }, func(m *master, ctx context.Context) error {
			return m.AddClient(ctx, "aix03", "aix03", "")
		}, "resolves to other"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMaster(t, c.state)
			before, _ := m.state()
			err := c.do(m, t.Context())
			m.check(err, []string{c.says})
			now, calls := m.state()
			calls = slices.DeleteFunc(calls, func(c string) bool { return strings.HasPrefix(c, "loop") })
			if now != before || len(calls) > 0 {
				t.Errorf("something was done: %q\n%s\n%s", calls, now, before)
			}
		})
	}
}

func TestInstallPreparesAndDoesNotBoot(t *testing.T) {
	t.Parallel()
	m := newMaster(t, nil)
	spot, err := m.Install(t.Context(), Installation{Client: "aix01", Image: "aix01_sysb"})
	if err != nil || spot != "aix730202spot" {
		t.Fatal(spot, err)
	}
	_, calls := m.state()
	if want := "nim -o bos_inst -a source=mksysb -a mksysb=aix01_sysb -a spot=aix730202spot -a accept_licenses=yes -a boot_client=no aix01"; !slices.Equal(calls, []string{want}) {
		t.Errorf("%q", calls)
	}
	if err := m.Reset(t.Context(), "aix01"); err != nil {
		t.Fatal(err)
	}
	if c, err := m.Client(t.Context(), "aix01"); err != nil || !c.Ready() {
		t.Errorf("%+v, %v", c, err)
	}
	m.change(func(s *fake.State) {
		if len(s.Allocated) > 0 {
			t.Errorf("still allocated: %v", s.Allocated)
		}
	})
}

// A failed installation frees the client, unless another operation is using it.
func TestFailedInstallationFreesClient(t *testing.T) {
	t.Parallel()
	for _, c := range faults {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMaster(t, nil)
			fault := c.fault
			fault.Arg = "-o bos_inst"
			if fault.Mode == "half" {
				fault.Mode = "late"
			}
			m.change(func(s *fake.State) { s.Faults = append(s.Faults, &fault) })
			_, err := m.Install(t.Context(), Installation{Client: "aix01", Image: "aix01_sysb"})
			m.check(err, c.says)
			locked := fault.Exit == 207
			_, calls := m.state()
			if touched := slices.ContainsFunc(calls, func(c string) bool { return !strings.Contains(c, "bos_inst") }); touched == locked {
				t.Errorf("%q", calls)
			}
			m.change(func(s *fake.State) {
				if len(s.Allocated) > 0 || s.Object("aix01").Get("Cstate") != "ready for a NIM operation" {
					t.Errorf("not free: %v, %+v", s.Allocated, s.Object("aix01"))
				}
			})
		})
	}
}

func TestUpdateWaitsForCompletion(t *testing.T) {
	t.Parallel()
	for _, disk := range []string{"", "hdisk1"} {
		m := newMaster(t, nil)
		if err := m.Update(t.Context(), Update{Client: "aix02", Source: "aix730202lpp", Disk: disk}); err != nil {
			t.Fatal(err)
		}
		if len(m.said) == 0 || !strings.Contains(m.said[0], "is being performed") {
			t.Errorf("%q", m.said)
		}
		m.change(func(s *fake.State) {
			s.Object("aix02").Set("Cstate_result", "failure")
			s.Object("aix02").Set("err_info", "0503-434 locked by EFIX manager")
		})
		m.check(m.Update(t.Context(), Update{Client: "aix02", Source: "aix730202lpp", Disk: disk}), []string{"locked by EFIX manager", "nimsh.log"})
	}
}

// An operation that never finishes is not aborted. The user is told how to check on it and how to end it.
func TestStuckOperationIsNotAborted(t *testing.T) {
	t.Parallel()
	m := newMaster(t, func(s *fake.State) { s.Busy = map[string]int{"aix02": -1} })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.o.Tell = func(string) { time.AfterFunc(500*time.Millisecond, cancel) } // only once the wait has started
	m.check(m.Update(ctx, Update{Client: "aix02", Source: "aix730202lpp"}), []string{"not ready yet", "clmgr query nim_client aix02", "clmgr clear nim_client aix02"})
	if _, calls := m.state(); len(calls) != 1 {
		t.Errorf("%q", calls)
	}
}

func TestResetIsNotReportedAsSuccess(t *testing.T) {
	t.Parallel()
	m := newMaster(t, func(s *fake.State) { s.Busy = map[string]int{"aix02": -1} })
	m.o.Tell = func(string) {
		if err := m.Reset(t.Context(), "aix02"); err != nil {
			t.Fatal(err)
		}
	}
	m.check(m.Update(t.Context(), Update{Client: "aix02", Source: "aix730202lpp"}), []string{"was reset"})
}

// Interrupting clmgr leaves nothing half defined.
func TestInterruptLeavesNothingHalfDefined(t *testing.T) {
	t.Parallel()
	m := newMaster(t, nil)
	image := m.iso("7.3.2.0")
	before, _ := m.state()
	m.change(func(s *fake.State) { s.Faults = []*fake.Fault{{Command: "nim", Arg: "-t spot", Mode: "hang"}} })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.o.Tell = func(text string) {
		if strings.HasPrefix(text, "building the SPOT") {
			time.AfterFunc(50*time.Millisecond, cancel)
		}
	}
	if _, _, err := m.Import(ctx, Import{Name: "new", Images: []string{image}, Dir: filepath.Join(m.root, "nim")}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if now, _ := m.state(); now != before {
		t.Errorf("something is left:\n%s\n%s", now, before)
	}
}

func TestWithoutNIM(t *testing.T) {
	t.Parallel()
	m := New(Options{Runner: fake.Runner{}, CommandDir: t.TempDir()})
	if _, err := m.Look(t.Context()); !errors.Is(err, ErrNoNIM) {
		t.Error(err)
	}
	if err := m.NeedMaster(); !errors.Is(err, ErrNoNIM) {
		t.Error(err)
	}
	c := newMaster(t, func(s *fake.State) { s.Client = true })
	if err := c.NeedMaster(); !errors.Is(err, ErrNotMaster) {
		t.Error(err)
	}
	if o, err := c.Objects(t.Context(), "aix01_sysb"); err != nil || len(o) != 1 || o[0].Level().String() != "7300-02-01" {
		t.Errorf("a client does not see its master: %+v, %v", o, err)
	}
}
