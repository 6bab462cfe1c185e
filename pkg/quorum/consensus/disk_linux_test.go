package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// smallDisk mounts a dedicated file system.
func smallDisk(t *testing.T, options string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system takes root")
	}
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, options))
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	return dir
}

// If the disk fills up while the server leads, the process exits with the reason and the store stays intact.
func TestFullDiskExitsWithStoreIntact(t *testing.T) {
	dir := smallDisk(t, "size=400k")
	var want, got []string
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.dir = dir
		lead := c.form("a")
		reason := ""
		for i := 0; reason == "" && i < 1000; i++ {
			entry := strings.Repeat("x", 4000)
			ctx := c.timeout(3 * time.Second)
			if _, err := lead.Propose(ctx, []byte(entry)); err == nil {
				want = append(want, entry)
			}
			select {
			case reason = <-c.server("a").exits:
			default:
			}
		}
		if !strings.Contains(reason, "no space left") || !strings.Contains(reason, dir) {
			t.Errorf("reason %q", reason)
		}
		c.close()
	})
	must(t, unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT, "size=4m"))
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.dir = dir
		c.start("a")
		c.nextLead("a", time.Minute)
		got = c.server("a").fsm.list()
		c.close()
	})
	if len(got) < len(want) {
		t.Errorf("%d entries, %d were acknowledged", len(got), len(want))
	}
}

func TestOpenReportsFullOrReadOnlyDisk(t *testing.T) {
	dir := smallDisk(t, "size=64k")
	open := func() (err error) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			cfg := c.config("a")
			cfg.FSM, cfg.Dir = &journal{}, filepath.Join(dir, "raft")
			var n *Node
			if n, err = Open(cfg); err == nil {
				must(t, n.Close())
			} else {
				cfg.Listener.Close()
			}
			time.Sleep(time.Minute)
		})
		return err
	}
	fill := filepath.Join(dir, "fill")
	must(t, os.WriteFile(fill, make([]byte, 60<<10), 0o600))
	if err := open(); err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("full: error %v", err)
	}
	must(t, os.RemoveAll(filepath.Join(dir, "raft")))
	must(t, os.Remove(fill))
	must(t, unix.Mount("tmpfs", dir, "tmpfs", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	if err := open(); err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("read-only: error %v", err)
	}
}

// A disk that fills up under load does no harm while the reserve lasts: acknowledged entries survive a crash, and the
// server stays leader. Another writer takes every byte that becomes free.
func TestReserveKeepsServerRunningOnFullDisk(t *testing.T) {
	dir := smallDisk(t, "size=8m")
	must(t, durable.Reserve(dir, 6<<20))
	fill := func() {
		f, err := os.OpenFile(filepath.Join(dir, "fill"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		must(t, err)
		defer f.Close()
		for err == nil {
			_, err = f.Write(make([]byte, 4096))
		}
	}
	var want, got []string
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.dir = dir
		lead := c.form("a")
		for i := range 40 {
			if i%10 == 0 {
				fill()
			}
			entry := fmt.Sprint(i, strings.Repeat("x", 4000))
			if _, err := lead.Propose(c.timeout(3*time.Second), []byte(entry)); err != nil {
				t.Fatalf("entry %d, with %d bytes left in reserve: %v", i, durable.Reserved(dir), err)
			}
			want = append(want, entry)
		}
		select {
		case reason := <-c.server("a").exits:
			t.Errorf("the process ends: %s", reason)
		default:
		}
		c.close()
	})
	if left := durable.Reserved(dir); left == 0 || left >= 6<<20 {
		t.Errorf("%d bytes are left in reserve", left)
	}
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.dir = dir
		c.start("a")
		c.nextLead("a", time.Minute)
		got = c.server("a").fsm.list()
		c.close()
	})
	if !slices.Equal(got, want) {
		t.Errorf("%d entries are there, %d were acknowledged", len(got), len(want))
	}
}

// A snapshot that does not fit does not terminate the process, and leaves nothing behind.
func TestSnapshotIsRetriedAfterFullDisk(t *testing.T) {
	dir := smallDisk(t, "size=3m")
	half := filepath.Join(dir, "a", snapshotsDir, "1-1-1.tmp")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.dir = dir
		c.tune = func(cfg *Config) { cfg.SnapshotThreshold, cfg.SnapshotInterval = 8, time.Minute }
		must(t, os.MkdirAll(half, 0o700))
		lead := c.form("a")
		for range 12 { // the state is as large as the log: both do not fit
			if _, err := lead.Propose(c.timeout(3*time.Second), []byte(strings.Repeat("x", 60<<10))); err != nil {
				t.Fatal(err)
			}
		}
		fill := filepath.Join(dir, "fill")
		must(t, os.WriteFile(fill, make([]byte, free(t, dir)-300<<10), 0o600))
		before := free(t, dir)
		time.Sleep(20 * time.Minute)
		select {
		case reason := <-c.server("a").exits:
			t.Errorf("the process ends: %s", reason)
		default:
		}
		if at := c.server("a").node.Stats().SnapshotIndex; at != 0 {
			t.Errorf("a snapshot at %d: there was room after all", at)
		}
		if now := free(t, dir); now < before-100<<10 {
			t.Errorf("%d bytes are free, %d were: what is not finished stays", now, before)
		}
		must(t, os.Remove(fill))
		time.Sleep(5 * time.Minute)
		if c.server("a").node.Stats().SnapshotIndex == 0 {
			t.Error("no snapshot though there is room again")
		}
		c.close()
	})
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(half), "*.tmp")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	for range 1000 { // files that raft failed to close keep the disk busy until they are garbage collected
		if runtime.GC(); !anyOpen(dir) {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Error("files on the disk are open for ever")
}

func anyOpen(dir string) bool {
	files, _ := filepath.Glob("/proc/self/fd/*")
	return slices.ContainsFunc(files, func(f string) bool {
		to, err := os.Readlink(f)
		return err == nil && strings.HasPrefix(to, dir)
	})
}

func free(t *testing.T, dir string) int64 {
	t.Helper()
	var fs unix.Statfs_t
	must(t, unix.Statfs(dir, &fs))
	return int64(fs.Bavail) * fs.Bsize
}
