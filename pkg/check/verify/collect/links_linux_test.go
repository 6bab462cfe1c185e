package collect

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A node reports the real identity of a device and a mount point, whatever their names.
func TestLookResolvesDevicesAndMountPoints(t *testing.T) {
	dir := t.TempDir()
	image := write(t, dir, "image", "x", 0o600)
	for link, to := range map[string]string{"alias": image, "data": "/usr"} {
		if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	alias, point := filepath.Join(dir, "alias"), filepath.Join(dir, "data", "share")
	d := &cluster.Definition{FileSystems: []cluster.FileSystem{{Name: "a", Device: image, MountPoint: filepath.Join(dir, "none")}, {Name: "b", Device: alias, MountPoint: point}}}
	f := Look(context.Background(), Options{Node: "n1", Definition: d})
	for end := time.Now().Add(20 * time.Second); (f.Missed["files"] != "" || f.Missed["devices"] != "") && time.Now().Before(end); {
		f = Look(context.Background(), Options{Node: "n1", Definition: d}) // a scan from an earlier test was still running
	}
	if a, b := f.Devices[image], f.Devices[alias]; a.Number == "" || a.Number != b.Number {
		t.Errorf("one device is %+v and %+v", a, b)
	}
	if f.Files[point].Real != "/usr/share" || f.Files[filepath.Join(dir, "none")].Real != "" {
		t.Errorf("%+v", f.Files)
	}
}
