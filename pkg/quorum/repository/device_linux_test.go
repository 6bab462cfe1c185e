package repository

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

func TestLocalFileIsRefused(t *testing.T) {
	dirs := []string{t.TempDir()}
	if _, err := os.Stat("/dev/shm"); err == nil {
		dirs = append(dirs, "/dev/shm")
	}
	for _, dir := range dirs {
		f, err := os.CreateTemp(dir, "volume")
		if err != nil {
			t.Log(err)
			continue
		}
		defer os.Remove(f.Name())
		f.Close()
		if d, _, err := OpenDevice(f.Name(), true, false); err == nil {
			d.Close()
			t.Errorf("a file in %s was taken", dir)
		} else if !strings.Contains(err.Error(), "shared") {
			t.Error(err)
		}
		d, _, err := OpenDevice(f.Name(), true, true)
		if err != nil {
			t.Errorf("in the lab: %v", err)
			continue
		}
		d.Close()
	}
}

func TestNFSMustBeHard(t *testing.T) {
	mounts, err := mtab.Parse(`1 0 8:0 / / rw - ext4 /dev/sda rw
2 1 0:50 / /shared rw,relatime shared:9 - nfs4 srv:/x rw,hard,vers=4.2
3 2 0:51 / /shared/soft\040one rw,relatime - nfs4 srv:/y rw,soft
`)
	if err != nil {
		t.Fatal(err)
	}
	for path, bad := range map[string]bool{"/shared/volume": false, "/shared/soft one/volume": true, "/sharedother/v": false} {
		if err := checkNFS(mountOptions(mounts, path)); (err != nil) != bad {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestNetworkFileSystems(t *testing.T) {
	for fs, want := range map[int64]bool{nfsMagic: true, 0x00c36400: true, 0x47504653: true, 0x01161970: false, unix.EXT4_SUPER_MAGIC: false} {
		if got := ofNetwork(fs); got != want {
			t.Errorf("file system %#x: %v", fs, got)
		}
	}
}
