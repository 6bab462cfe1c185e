package opens_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// Each mounts a file system of the system on /opt.
var fileSystems = map[string]string{
	"ext4":    "truncate -s 16M image; mkfs.ext4 -q image; mount -o loop image /opt",
	"btrfs":   "truncate -s 128M image; mkfs.btrfs -q image; mount -o loop image /opt; btrfs subvolume create /opt/sub; mount --bind /opt/sub /opt",
	"overlay": "mkdir m; mount -t tmpfs m m; mkdir m/l m/u m/w; mount -t overlay -o lowerdir=m/l,upperdir=m/u,workdir=m/w overlay /opt; umount -l m",
}

func withOpt(t *testing.T, kind string, test func(t *testing.T)) {
	t.Run(kind, func(t *testing.T) {
		if t.Parallel(); executortest.RerunWithOwnMounts(t) {
			return
		}
		if out, err := exec.Command("/bin/sh", "-ec", "cd "+t.TempDir()+"; "+fileSystems[kind]+"; cd /opt; touch conf leased; ln conf other").CombinedOutput(); err != nil {
			t.Skipf("%v: %s", err, out)
		}
		test(t)
	})
}

// watch records a start, whose script stays until the record has ended. during runs when the script has ended.
func watch(t *testing.T, script string, during func(w *opens.Watcher)) opens.Record {
	const slack = 54321
	var w opens.Watcher
	done := make(chan opens.Record, 1)
	started, err := w.WatchProcesses("app", func(p opens.Process) bool { return p.Slack == slack }, func(r opens.Record) {
		if !r.Open {
			done <- r
		}
	})
	if err != nil {
		t.Skip(err)
	}
	during(&w)
	app := exec.Command("/bin/sh", "-c", fmt.Sprintf("echo %d >/proc/self/timerslack_ns; sleep 0.2; %s; echo; read end", slack, script))
	in, _ := app.StdinPipe()
	out, _ := app.StdoutPipe()
	if err := app.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = app.Wait() }()
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	started()
	return <-done
}

func TestStartIsRecordedOnEachFileSystem(t *testing.T) {
	for kind := range fileSystems {
		withOpt(t, kind, func(t *testing.T) {
			r := watch(t, ": </opt/conf; echo >/opt/gone; rm /opt/gone; echo /opt/* >/dev/null", func(*opens.Watcher) {})
			read := slices.DeleteFunc(r.Read, func(path string) bool { return !strings.HasPrefix(path, "/opt") })
			if !slices.Equal(read, []string{"/opt", "/opt/conf"}) || !slices.Contains(r.Written, "/opt/gone") {
				t.Error(read, r.Written)
			}
		})
	}
}

// Samba gives its clients' oplocks up when their leases are broken.
func TestListeningBreaksNoLease(t *testing.T) {
	for kind := range fileSystems {
		withOpt(t, kind, func(t *testing.T) {
			broken := make(chan os.Signal, 1)
			signal.Notify(broken, unix.SIGIO)
			var fd int
			r := watch(t, ": </opt/conf", func(*opens.Watcher) {
				var err error
				if fd, err = unix.Open("/opt/leased", unix.O_RDWR|unix.O_CLOEXEC, 0); err == nil {
					_, err = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_WRLCK)
				}
				if err != nil {
					t.Fatal(err)
				}
			})
			if lease, _ := unix.FcntlInt(uintptr(fd), unix.F_GETLEASE, 0); lease != unix.F_WRLCK || len(broken) > 0 {
				t.Error("the lease is broken")
			}
			if !slices.Contains(r.Read, "/opt/conf") && (kind != "overlay" || !r.Incomplete()) {
				t.Errorf("%+v", r)
			}
		})
	}
}

// A backup opens files by the hundred thousand.
func TestRecordSaysThatEventsWereLost(t *testing.T) {
	flood := func(t *testing.T, files int) {
		for i := range files {
			if err := os.WriteFile(fmt.Sprint("/opt/", i), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Run("limit", func(t *testing.T) {
		withOpt(t, "overlay", func(t *testing.T) {
			opens.LimitEvents(100)
			if r := watch(t, "true", func(*opens.Watcher) { flood(t, 200) }); !r.Incomplete() {
				t.Errorf("%+v", r)
			}
		})
	})
	t.Run("overflow", func(t *testing.T) {
		withOpt(t, "overlay", func(t *testing.T) {
			queued := 16384
			if text, err := os.ReadFile("/proc/sys/fs/fanotify/max_queued_events"); err == nil {
				_, _ = fmt.Sscan(string(text), &queued)
			}
			opens.LimitEvents(1 << 40)
			if r := watch(t, "true", func(w *opens.Watcher) {
				defer w.Stall()()
				if err := exec.Command("/bin/sh", "-c", ": </opt/conf").Run(); err != nil { // the listener gets no further than this
					t.Fatal(err)
				}
				flood(t, queued+100)
			}); !r.Incomplete() {
				t.Errorf("%+v", r)
			}
		})
	})
}

func TestIncompleteRecordKeepsTheFilesOfTheLastWholeOne(t *testing.T) {
	now, longAgo := time.Now(), time.Now().Add(-time.Hour)
	var kept opens.Record
	for _, step := range []struct {
		opens.Record
		want string
	}{
		{opens.Record{Began: now, Read: []string{"/a", "/b"}}, "[/a /b] [] false"},
		{opens.Record{Began: now, Read: []string{"/c"}, Written: []string{"/b"}, Full: true}, "[/a /c] [/b] true"},
		{opens.Record{Began: now, Full: true}, "[/a /b] [] true"},
		{opens.Record{Began: longAgo, Read: []string{"/d"}, Open: true}, "[/a /b /d] [] true"}, // its daemon has ended
		{opens.Record{Began: now, Read: []string{"/e"}}, "[/e] [] false"},
		{opens.Record{Began: now, Full: true}, "[/e] [] true"},
	} {
		kept = step.Replacing(kept)
		if read, written := kept.Files(); fmt.Sprint(read, written, kept.Incomplete()) != step.want {
			t.Errorf("%+v: got %v %v, want %s", kept, read, written, step.want)
		}
	}
}
