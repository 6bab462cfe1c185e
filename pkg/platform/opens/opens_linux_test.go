package opens

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// ownCgroup makes a cgroup, and returns its name and its open directory.
func ownCgroup(t *testing.T) (string, *os.File) {
	mounts, err := mtab.Read("self")
	i := slices.IndexFunc(mounts, func(m mtab.Mount) bool { return m.Type == "cgroup2" })
	if err != nil || i < 0 || os.Geteuid() != 0 {
		t.Skip("it needs root and a cgroup v2 hierarchy")
	}
	name := fmt.Sprintf("opens-%d.service", os.Getpid())
	path := filepath.Join(mounts[i].Point, name)
	if err := os.Mkdir(path, 0o755); err != nil {
		t.Skip(err)
	}
	dir, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close(); _ = os.Remove(path) })
	return name, dir
}

func TestRecordHasOnlyTheServicesFiles(t *testing.T) {
	name, cgroup := ownCgroup(t)
	dir, err := os.MkdirTemp("/run", "opens") // on a file system of the system
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	var w Watcher
	done := make(chan Record, 1)
	started, err := w.Watch(name, func(r Record) {
		if !r.Open {
			done <- r
		}
	})
	if err != nil {
		t.Skip(err)
	}
	service := exec.Command("/bin/sh", "-c", `read line </etc/passwd; echo >"$0/log"; echo started; read end`, dir)
	service.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(cgroup.Fd())}
	in, _ := service.StdinPipe()
	out, _ := service.StdoutPipe()
	if err := service.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = service.Wait() }()
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	if err := exec.Command("/bin/sh", "-c", `echo >"$0/other"`, dir).Run(); err != nil {
		t.Fatal(err)
	}
	started()
	r := <-done
	if !slices.Contains(r.Read, "/etc/passwd") || !slices.Equal(r.Written, []string{dir + "/log"}) || slices.Contains(r.Read, dir+"/other") {
		t.Errorf("%+v", r)
	}
	if w.mu.Lock(); w.stop != nil {
		t.Error("it still listens")
	}
	w.mu.Unlock()
}

// To open a named pipe would wake a writer that waits for its reader, and then break its pipe.
func TestNamedPipeIsNotOpened(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("it needs root")
	}
	dir, err := os.MkdirTemp("/run", "opens") // on a file system of the system
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := unix.Mkfifo(dir+"/pipe", 0o600); err != nil {
		t.Fatal(err)
	}
	opened := make(chan string, 10)
	stop, _, err := listen(func(e event) {
		if name, ours := strings.CutPrefix(e.path(), dir+"/"); ours && len(opened) < cap(opened) {
			opened <- name
		}
	}, func(bool) {})
	if err != nil {
		t.Skip(err)
	}
	defer stop()
	if err := exec.Command("/bin/sh", "-ec", `true <>"$0/pipe"; true >"$0/file"`, dir).Run(); err != nil {
		t.Fatal(err)
	}
	select {
	case first := <-opened: // events keep their order
		if first != "file" {
			t.Errorf("the listener has opened the %s", first)
		}
	case <-time.After(time.Minute):
		t.Error("the listener has seen no file")
	}
}

// A script's grep may have ended before anybody can ask whose it was.
func TestEndedProcessCountsOnlyBetweenTwoOfTheStart(t *testing.T) {
	s := &start{owns: func(p Process) bool { return p.Cgroups == "own" }, files: map[string]bool{}}
	w := Watcher{stop: func() {}, starts: map[*start]bool{s: true}, processes: map[int]*seen{}}
	for pid, cgroups := range []string{"", "own", "", "", "own", "", "other", "", "own", ""} {
		w.add(event{pid: pid, process: func() Process { return Process{Cgroups: cgroups} }, path: func() string { return fmt.Sprint("/", pid) }})
	}
	r, _ := w.snapshot(s, time.Time{})
	if got, want := r.Read, []string{"/1", "/2", "/3", "/4", "/8"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// When many groups start, the events are read late.
func TestShortScriptKeepsItsFilesBesideOtherStarts(t *testing.T) {
	s, other := &start{name: "short", owns: func(Process) bool { return false }, files: map[string]bool{}}, &start{}
	w := Watcher{stop: func() {}, starts: map[*start]bool{s: true, other: true}, processes: map[int]*seen{}}
	w.Forked("short", 8)
	for pid := 7; pid < 10; pid++ {
		w.add(event{pid: pid, process: func() Process { return Process{} }, path: func() string { return fmt.Sprint("/", pid) }})
	}
	if r, _ := w.snapshot(s, time.Time{}); !slices.Equal(r.Read, []string{"/8"}) || !r.Full {
		t.Errorf("got %+v, want the script's file in a record that may be incomplete", r)
	}
}

func TestManyFilesDoNotCrowdOutTheConfiguration(t *testing.T) {
	s := &start{files: map[string]bool{}}
	for i := range 20_000 {
		s.add(fmt.Sprint("/usr/lib/module", i), false)
		s.add(fmt.Sprint("/opt/app/module", i), false)
	}
	s.add("/etc/app.conf", false)
	if _, has := s.files["/etc/app.conf"]; !has || !s.full || len(s.files) > 3*maxFiles {
		t.Errorf("of %d files, the configuration is there: %v; full: %v", len(s.files), has, s.full)
	}
}
