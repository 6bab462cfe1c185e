package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A bench has fakes for dmsetup and LVM: a volume is a file, and it is suspended while a second file exists.
// test/vm/backup.sh uses the real ones.
type bench struct {
	dir      string
	made     []string
	still    []string // the volumes suspended at each lvcreate
	creating func() error
}

func newBench(t *testing.T, suspend string) (*bench, *Snapshots) {
	for _, program := range []string{"sh", "timeout", "cat", "rm"} {
		if !slices.ContainsFunc([]string{"/usr/bin/", "/bin/"}, func(dir string) bool { _, err := exec.LookPath(dir + program); return err == nil }) {
			t.Skipf("this machine has no %s", program)
		}
	}
	b := &bench{dir: t.TempDir(), creating: func() error { return nil }}
	for name, text := range map[string]string{"db": "", "log": "",
		"dmsetup": "#!/bin/sh\ncase $1 in suspend) " + suspend + "; : >$2.suspended;; resume) rm -f $3.suspended;; esac\n", "sync": "#!/bin/sh\n"} {
		if err := os.WriteFile(b.dir+"/"+name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return b, &Snapshots{Node: b, runDir: b.dir, path: b.dir + ":/usr/bin:/bin"}
}

func (b *bench) suspended() string {
	names, _ := filepath.Glob(b.dir + "/*.suspended")
	return strings.NewReplacer(b.dir+"/", "", ".suspended", "").Replace(strings.Join(names, " "))
}

func (b *bench) Active(string) (bool, error) { return true, nil }

func (b *bench) Mounted(_, volume string) (point, fsType string, err error) {
	return "/" + volume, "xfs", nil
}

func (b *bench) LVM(_ context.Context, _ string, _ time.Duration, args ...string) (string, error) {
	if args[0] == "lvcreate" {
		b.still = append(b.still, b.suspended())
		if err := b.creating(); err != nil {
			return "", err
		}
		b.made = append(b.made, args[len(args)-2])
		_ = os.Remove(b.dir + "/" + filepath.Base(args[len(args)-1]) + ".suspended")
	}
	var list []string
	for _, name := range append([]string{"db", "log"}, b.made...) {
		list = append(list, fmt.Sprintf(`{"lv_name":%q,"lv_path":%q,"lv_size":"100","vg_free":"1000","vg_extent_size":"1"}`, name, b.dir+"/"+name))
	}
	return `{"report":[{"lv":[` + strings.Join(list, ",") + `]}]}`, nil
}

func (b *bench) await(t *testing.T, want string) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for range 3000 {
		if b.suspended() == want {
			return
		}
		<-tick.C
	}
	t.Fatalf("suspended are %q, want %q", b.suspended(), want)
}

func TestSnapshotsShareOnePointInTime(t *testing.T) {
	b, s := newBench(t, "true")
	out, err := s.Make(t.Context(), "vg")
	if err != nil || out.Live+out.Apart != "" || !slices.Equal(b.still, []string{"db log", "log"}) {
		t.Errorf("%+v, %v, %q", out, err, b.still)
	}
}

func TestSuspendFailureIsReported(t *testing.T) {
	b, s := newBench(t, `case $2 in *log) echo busy; exit 1;; esac`)
	out, err := s.Make(t.Context(), "vg")
	if err != nil || out.Live != "" || !strings.Contains(out.Apart, "busy") || !slices.Equal(b.still, []string{"", ""}) {
		t.Errorf("%+v, %v, %q", out, err, b.still)
	}
}

func TestVolumesAreAlwaysResumed(t *testing.T) {
	t.Run("LVM fails", func(t *testing.T) {
		b, s := newBench(t, "true")
		b.creating = func() error { return errors.New("no") }
		if out, err := s.Make(t.Context(), "vg"); err != nil || out.Live == "" || b.suspended() != "" {
			t.Errorf("%+v, %v, %q", out, err, b.suspended())
		}
	})
	begin := func(t *testing.T, limit time.Duration) (*bench, *Snapshots, *pause) {
		b, s := newBench(t, "true")
		p, err := s.pause("vg", []string{b.dir + "/db", b.dir + "/log"}, limit)
		for err != nil && strings.Contains(err.Error(), "it took longer") && limit < 16*time.Second { // a busy machine
			limit *= 2
			p, err = s.pause("vg", []string{b.dir + "/db", b.dir + "/log"}, limit)
		}
		if err != nil {
			t.Fatal(err)
		}
		return b, s, p
	}
	t.Run("the daemon dies", func(t *testing.T) {
		b, _, p := begin(t, time.Hour)
		b.await(t, "db log")
		p.input.Close()
		p.output.Reset(strings.NewReader(""))
		b.await(t, "")
		p.end()
	})
	t.Run("the daemon hangs", func(t *testing.T) {
		b, _, p := begin(t, 2*time.Second)
		if b.await(t, ""); p.end() {
			t.Error("the pause counts although its time was over")
		}
	})
	t.Run("both are killed", func(t *testing.T) {
		b, s, p := begin(t, time.Hour)
		_ = syscall.Kill(-p.process.Process.Pid, syscall.SIGKILL)
		p.end()
		b.await(t, "db log")
		if err := s.End(t.Context(), "vg"); err != nil || b.suspended() != "" {
			t.Errorf("%v, %q", err, b.suspended())
		}
	})
}
