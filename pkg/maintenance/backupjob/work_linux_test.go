package backupjob

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

func TestCreateTakeListAndRestore(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("tar restores owners only as root")
	}
	dir := t.TempDir()
	store, files := dir+"/store", dir+"/files"
	for _, d := range []string{store, files + "/deep"} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(files+"/deep/a", []byte("content"), 0o640); err != nil {
		t.Fatal(err)
	}
	// /proc is on a different file system from the test's files.
	base := task{Report: dir + "/report", State: "/proc", Store: store, Owner: "c"}
	do := func(what string, change func(*task)) orders.Report {
		o := base
		o.Do = what
		if change != nil {
			change(&o)
		}
		if err := work(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		return orders.ReadReport(o.Report)
	}
	conf := func(o *task) {
		o.About, o.Files, o.Compress, o.Keep = catalog.About{Job: "conf", Of: "n1", Node: "n1"}, []string{files}, "gzip", 2
	}
	if r := do("take", conf); !strings.Contains(r.Error, "not a store") || !r.Final {
		t.Errorf("without a store: %+v", r)
	}
	if r := do("create", func(o *task) { o.State = dir }); !strings.Contains(r.Error, "on the same file system as the daemon's state") {
		t.Errorf("beside the state: %+v", r)
	}
	if r := do("create", nil); r.Error != "" {
		t.Fatal(r.Error)
	}
	for range 4 {
		if r := do("take", conf); r.Error != "" || r.Image == nil || r.Files != 1 || r.Checked == 0 {
			t.Fatalf("%+v", r)
		}
	}
	if r := do("take", func(o *task) { conf(o); o.Files = []string{dir + "/nothing"} }); !strings.Contains(r.Error, "no such file") || !r.Final {
		t.Errorf("a file that is missing: %+v", r)
	}
	if r := do("list", nil); len(r.Images) != 3 || r.Images[1].Number != 3 {
		t.Errorf("%+v", r)
	}
	restore := func(o *task) {
		o.Image, o.Restore = "conf/n1/3", catalog.Restoring{Trust: unsigned, To: dir + "/back", Only: []string{files + "/deep/a"}}
	}
	if r := do("restore", restore); r.Error != "" {
		t.Error(r.Error)
	}
	back := filepath.Join(dir, "back", files, "deep/a")
	if text, err := os.ReadFile(back); err != nil || string(text) != "content" {
		t.Errorf("%q %v", text, err)
	}
	if r := do("restore", restore); !strings.Contains(r.Error, "exist") {
		t.Errorf("over existing files: %+v", r)
	}
	for _, what := range []string{"keep", "accept", "delete"} {
		if r := do(what, func(o *task) { o.Image = "conf/n1/1" }); r.Error != "" {
			t.Errorf("%s: %s", what, r.Error)
		}
	}
	if r := do("list", nil); len(r.Images) != 2 || r.Images[0].Number != 3 {
		t.Errorf("after the deletion: %+v", r.Images)
	}
	if r := do("take", func(o *task) { o.Command = "/bin/false" }); !strings.Contains(r.Error, "/bin/false has failed") {
		t.Errorf("a command that fails: %+v", r)
	}
}

// Disks of resource groups are left out. Subvolumes of btrfs share a device, but each one is read.
func TestWholeNodeReadsEachLocalDiskOnce(t *testing.T) {
	table := `22 1 8:1 / / rw - ext4 /dev/sda1 rw
23 22 0:5 / /proc rw - proc proc rw
24 22 8:2 / /boot rw shared:4 - ext4 /dev/sda2 rw
25 22 8:2 / /mnt/again rw - ext4 /dev/sda2 rw
26 22 8:2 /grub /mnt/part rw - ext4 /dev/sda2 rw
27 22 253:1 / /db rw - xfs /dev/mapper/data--vg-lv1 rw
28 22 8:33 / /shared\040files rw - ext4 /dev/sdc1 rw
29 22 0:40 /@home /home rw - btrfs /dev/sdb1 rw,subvol=/@home
30 22 0:40 /@srv /srv rw - btrfs /dev/sdb1 rw,subvol=/@srv
31 22 0:41 / /backup rw - nfs4 nim:/backup rw
32 22 0:42 / /tank rw - zfs tank rw
33 22 7:3 / /snap/x ro - squashfs /dev/loop3 ro
34 22 0:50 / /run/user/0/doc rw - fuse /dev/fuse rw
35 22 8:49 / /cover rw - ext4 /dev/sdd1 rw
36 35 0:51 / /cover rw - nfs nim:/cover rw
37 22 0:52 / /auto rw - autofs systemd-1 rw
38 22 0:53 / /queue rw - mqueue mqueue rw
39 38 0:54 / /queue rw - tmpfs tmpfs rw
`
	mounts, err := mtab.Parse(table)
	need(t, err)
	own, virtual := classify(mounts, []string{orders.VolumePrefix("data-vg"), "/shared files"})
	if !slices.Equal(own, []string{"/", "/boot", "/home", "/srv", "/tank"}) || !slices.Equal(virtual, []string{"/proc"}) {
		t.Errorf("%q, %q", own, virtual)
	}
}

// The daemon's keys and the images are not read, whatever path leads to them, and neither is the kernel's state.
func TestBackupExcludesStateAndStore(t *testing.T) {
	dir := t.TempDir()
	for _, d := range []string{"state/keys", "store", "files"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(dir, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	o := task{Store: dir + "/store", State: dir + "/state"}
	for _, name := range []string{"store", "state/keys", "link/state", "link/store/conf"} {
		o.Files = []string{dir + "/" + name}
		if _, err := o.files(); !errors.Is(err, errFinal) {
			t.Errorf("%s: %v", name, err)
		}
	}
	o.Files = []string{"/"}
	f, err := o.files()
	if err != nil || !slices.Contains(f.Without, "/proc") || !slices.Contains(f.Without, o.State) {
		t.Errorf("%q %v", f.Without, err)
	}
}

// A process whose store hangs reports it and exits, although one of its threads cannot be interrupted.
func TestHungStoreAbortsOrder(t *testing.T) {
	dir, answer := t.TempDir(), make(chan struct{})
	ask, limit := askStore, silenceLimit
	askStore, silenceLimit = func(string) { <-answer }, 20*time.Millisecond
	defer func() { askStore, silenceLimit = ask, limit }()
	marker := dir + "/holdfast-store.json"
	if err := syscall.Mkfifo(marker, 0o600); err != nil { // opening it blocks until there is a writer
		t.Fatal(err)
	}
	if err := work(t.Context(), task{Do: "list", Store: dir, Report: dir + "/report"}); err != nil {
		t.Fatal(err)
	}
	if r := orders.ReadReport(dir + "/report"); !r.Done || !r.Final || !strings.Contains(r.Error, "has not answered") {
		t.Errorf("%+v", r)
	}
	close(answer)
	f, err := os.OpenFile(marker, os.O_WRONLY, 0)
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Error(err)
	}
}
