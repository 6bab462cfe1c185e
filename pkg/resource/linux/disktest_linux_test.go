package linux

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestOnlyACountdownLimitsAQueue(t *testing.T) {
	if got := limitedQueues("a on\nb 30 chk\nc -\nd 17 sec \ne off\n"); !slices.Equal(got, []string{"b", "d"}) {
		t.Errorf("limited are %q", got)
	}
}

// freeze freezes a file system until the returned function is called, or the test ends.
func freeze(t *testing.T, point string) (thaw func()) {
	t.Helper()
	check(t, exec.Command("fsfreeze", "-f", point).Run())
	thaw = func() { _ = exec.Command("fsfreeze", "-u", point).Run() }
	t.Cleanup(thaw)
	return thaw
}

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func expectDisk(t *testing.T, what string, found []executor.DiskTest, want executor.DiskAnswer, why string) {
	t.Helper()
	if n := len(found); n == 0 || found[n-1].Answer != want || !strings.Contains(found[n-1].Why, why) {
		t.Errorf("%s: %+v", what, found)
	}
}

func TestFrozenFileSystemIsSilent(t *testing.T) {
	needLoop(t)
	dir := scratch(t)
	r, _ := linkedFileSystem(t, dir, "disk")
	x := started(t, r)
	expectDisk(t, "before", x.TestDisks(t.Context(), r, executor.DiskInUse), executor.DiskAnswers, "")
	thaw := freeze(t, dir+"/a/mnt")
	expectDisk(t, "frozen", x.TestDisks(briefly(t), r, executor.DiskInUse), executor.DiskSilent, "fsfreeze -u")
	if res := x.Stop(briefly(t), r); res.Status != executor.Running || !strings.Contains(res.Detail, "fsfreeze -u") {
		t.Errorf("a stop that our own test holds up: %+v", res)
	}
	expectDisk(t, "only its device", x.TestDisks(t.Context(), r, executor.DiskIdle), executor.DiskAnswers, "")
	thaw()
	expectDisk(t, "thawed", x.TestDisks(t.Context(), r, executor.DiskInUse), executor.DiskAnswers, "")
	expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
}

// An unmount of a frozen file system succeeds, but leaves the disk in use and nothing to thaw.
func TestFrozenFileSystemStaysMountedUntilItsThaw(t *testing.T) {
	needLoop(t)
	dir := scratch(t)
	r, _ := linkedFileSystem(t, dir, "disk")
	x := started(t, r)
	thaw := freeze(t, dir+"/a/mnt")
	if res := x.Stop(briefly(t), r); res.Status != executor.Running || !strings.Contains(res.Detail, "fsfreeze -u") {
		t.Errorf("stop: %+v", res)
	}
	expectDisk(t, "during the release", x.TestDisks(briefly(t), r, executor.DiskLeaving), executor.DiskSilent, "fsfreeze -u")
	thaw()
	expect(t, "second stop", x.Stop(t.Context(), r), executor.Stopped)
}

// The raw disk is a loop device over a file in a frozen file system, so its writes wait.
func TestRawDiskIsNotReleasedWhileWritesWait(t *testing.T) {
	x, _ := rawDisks(t)
	dir := scratch(t)
	array, _ := linkedFileSystem(t, dir, "disk")
	started(t, array)
	check(t, os.WriteFile(dir+"/a/mnt/lun", make([]byte, 1<<20), 0o600))
	r := loopDisk(t, dir, "d")
	r.Disk.Device = loopDevice(t, dir+"/a/mnt/lun")
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	reader := must(os.Open(r.Disk.Device)) // with it, the writer's close does not wait for the disk
	defer reader.Close()
	thaw := freeze(t, dir+"/a/mnt")
	defer thaw()
	check(t, os.WriteFile(r.Disk.Device, []byte("queued"), 0))
	if res := x.Stop(briefly(t), r); res.Status == executor.Stopped || res.Err == nil {
		t.Errorf("stop: %+v", res)
	}
	expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
	expectDisk(t, "test", x.TestDisks(briefly(t), r, executor.DiskInUse), executor.DiskSilent, "")
	thaw()
	expect(t, "second stop", x.Stop(t.Context(), r), executor.Stopped)
	if got := must(os.ReadFile(dir + "/a/mnt/lun")); !strings.HasPrefix(string(got), "queued") {
		t.Error("the disk was released before the write had reached it")
	}
}

func TestDiskBeneathADirectory(t *testing.T) {
	needLoop(t)
	dir := scratch(t)
	r, _ := linkedFileSystem(t, dir, "disk")
	started(t, r)
	paths := []string{dir + "/a/mnt/data", dir + "/a/mnt/data/wal"}
	found := Directories{}.TestDirectories(t.Context(), paths)
	if expectDisk(t, "before", found, executor.DiskAnswers, ""); len(found) != 1 || !strings.HasPrefix(found[0].Disk, "/dev/loop") {
		t.Errorf("two directories on one disk: %+v", found)
	}
	thaw := freeze(t, dir+"/a/mnt")
	expectDisk(t, "frozen", Directories{}.TestDirectories(briefly(t), paths), executor.DiskSilent, "fsfreeze -u "+dir+"/a/mnt ")
	thaw()
	expectDisk(t, "thawed", Directories{}.TestDirectories(t.Context(), paths), executor.DiskAnswers, "")
}

func TestDirectoryIsOnTheMountThatItsPathLeadsInto(t *testing.T) {
	mounts := must(mtab.Parse(`1 1 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:16 / /srv/pg/wal rw - ext4 /dev/sdb rw
3 1 8:32 / /srv/pg rw - ext4 /dev/sdc rw
4 3 8:48 / /srv/pg rw - xfs /dev/sdd rw
5 4 0:40 / /srv/pg/old rw - nfs server:/old rw
`))
	for path, want := range map[string]string{"/srv/pgsql": "/dev/sda1", "/srv/pg/wal/x": "/dev/sdd", "/srv/pg": "/dev/sdd", "/srv/pg/old/x": ""} {
		got := ""
		for _, target := range targetsOf([]string{path}, mounts) {
			got += target.Names[0]
		}
		if got != want {
			t.Errorf("%s is on %q, want %q", path, got, want)
		}
	}
}
