package repository

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The test binary acts as the emulator of AIX's commands when it is invoked under the name of one of them.
func init() {
	if fake.Called(os.Args[0]) {
		os.Exit(fake.Main(os.Args))
	}
}

const repositoryPVID, otherPVID = "00f6f42a8bd9ee10", "00f6f42a8bd9ee11"

// An lpar is an emulated node. It sees two shared disks, numbered differently than on its neighbour.
type lpar struct {
	t   *testing.T
	bin string
	cfg fake.Config
}

func twoLPARs(t *testing.T) (a, b lpar) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	t.Cleanup(func() { host.Use("", ""); deviceDir = "/dev" })
	newLPAR := func(name string, disks map[string]string) lpar {
		l := lpar{t, filepath.Join(root, name), fake.Config{Node: name, Shared: filepath.Join(root, "shared"), ODM: t.TempDir(), Run: t.TempDir(), Devices: t.TempDir()}}
		if err := fake.Install(l.bin, self, l.cfg); err != nil {
			t.Fatal(err)
		}
		l.change(func(w *fake.World) {
			w.ODM.Disks = disks
			for _, id := range disks {
				w.Shared.Disks[id] = &fake.Disk{Policy: "no_reserve", Megabytes: 128}
			}
		})
		l.enter()
		return l
	}
	return newLPAR("a", map[string]string{"hdisk2": repositoryPVID, "hdisk3": otherPVID}),
		newLPAR("b", map[string]string{"hdisk2": otherPVID, "hdisk5": repositoryPVID})
}

func (l lpar) change(f func(*fake.World)) {
	l.t.Helper()
	if err := fake.Change(l.cfg, f); err != nil {
		l.t.Fatal(err)
	}
}

// enter boots the node, and makes this process one of it.
func (l lpar) enter() {
	l.t.Helper()
	if out, err := exec.Command(filepath.Join(l.bin, "cfgmgr")).CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	host.Use(host.AIX, l.bin)
	deviceDir = l.cfg.Devices
}

// Each node reads what the other wrote. Otherwise both could claim the vote.
func TestTwoLPARsShareOneHdisk(t *testing.T) {
	a, b := twoLPARs(t)
	written := alignedBlocks(1)
	copy(written, "a ballot")
	a.enter()
	d, size, err := OpenDevice(host.ByPVID+repositoryPVID, true, false)
	if err != nil || size != 128<<20-BlockSize {
		t.Fatalf("%d bytes, %v", size, err)
	}
	defer d.Close()
	if err := writeBlocks(d, written, 0); err != nil {
		t.Fatal(err)
	}
	b.enter() // which reads the PVID from the disk again
	other, _, err := OpenDevice(host.ByPVID+repositoryPVID, false, false)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	read := alignedBlocks(1)
	if err := readBlocks(other, read, 0); err != nil || !bytes.Equal(read, written) {
		t.Errorf("the other node reads %q, %v", read[:8], err)
	}
	if writeBlocks(other, written, 0) == nil {
		t.Error("a reader has written")
	}
}

// On AIX, seeking to the end of a disk does not reveal its size. Here the raw device is a file, so the test makes the
// two sizes differ.
func TestHdiskSizeComesFromDriver(t *testing.T) {
	_, b := twoLPARs(t)
	if err := os.Truncate(b.cfg.DiskFile(repositoryPVID), BlockSize); err != nil {
		t.Fatal(err)
	}
	d, size, err := OpenDevice(host.ByPVID+repositoryPVID, false, false)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if size != 128<<20-BlockSize {
		t.Errorf("%d bytes", size)
	}
}

func TestUnsuitableHdisksAreRefused(t *testing.T) {
	for want, change := range map[string]func(*fake.World){
		"chdev -l hdisk5 -a reserve_policy=no_reserve": func(w *fake.World) { w.Shared.Disks[repositoryPVID].Policy = "single_path" },
		"reserve_policy=PR_exclusive":                  func(w *fake.World) { w.Shared.Disks[repositoryPVID].Policy = "PR_exclusive" },
		"run cfgmgr":                                   func(w *fake.World) { delete(w.ODM.Disks, "hdisk5") },
		"have the same PVID":                           func(w *fake.World) { w.ODM.Disks["hdisk9"] = repositoryPVID },
		"belongs to volume group datavg": func(w *fake.World) {
			w.Shared.Disks[repositoryPVID].Group, w.ODM.Groups["datavg"] = "id", &fake.Known{ID: "id"}
		},
	} {
		_, b := twoLPARs(t)
		b.change(change)
		_, _, err := OpenDevice(host.ByPVID+repositoryPVID, false, false)
		for _, err := range []error{err, CheckDisk(t.Context(), host.ByPVID+repositoryPVID)} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
	twoLPARs(t)
	if _, _, err := OpenDevice("/dev/null", false, true); !errors.Is(err, errOtherDevice) {
		t.Errorf("another device: %v", err)
	}
}

// The leader does the formatting, and its hdisk2 may not be the disk that the administrator looked at.
func TestFormatRefusesHdiskByNumber(t *testing.T) {
	twoLPARs(t)
	for _, path := range []string{"/dev/hdisk2", "/dev/rhdisk2"} {
		_, err := Format(FormatOptions{Path: path, Cluster: "6f1c2b1e-3a4d-4c5e-8f60-718293a4b5c6", Force: true})
		if err == nil || !strings.Contains(err.Error(), "DEVICE=/dev/pvid/") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestHdiskContentIsDetected(t *testing.T) {
	_, b := twoLPARs(t)
	signature := func(want string) {
		t.Helper()
		for _, path := range []string{host.ByPVID + repositoryPVID, "/dev/hdisk5"} {
			if got, err := Signature(path); got != want || err != nil {
				t.Errorf("%s: %q, %v; want %q", path, got, err, want)
			}
		}
	}
	signature("") // a PVID alone does not count as content
	f, err := os.OpenFile(b.cfg.DiskFile(repositoryPVID), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("_LVM"), 3584); err != nil { // part of a volume group that this node has not imported
		t.Fatal(err)
	}
	signature("an AIX LVM physical volume")
}

// The tests that selftest.sh runs on a spare disk pass on an emulated one.
func TestSpareDiskTestsPassOnEmulatedHdisk(t *testing.T) {
	twoLPARs(t)
	t.Setenv("HOLDFAST_SPARE_DISK", "hdisk5")
	TestSpareDiskIsEmpty(t)
	TestSpareDiskSupportsRawIO(t)
}
