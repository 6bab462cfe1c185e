package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVolumeFileIsCreatedOnRequest(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "repo.vol")
	made, err := CreateFile(path, MinLabSize, true)
	if info, serr := os.Stat(path); err != nil || !made || serr != nil || info.Size() != MinLabSize {
		t.Fatalf("%v %v %v %v", made, err, info, serr)
	}
	if made, err := CreateFile(path, 2*MinLabSize, true); made || err != nil {
		t.Errorf("what is there stays: %v %v", made, err)
	}
	for bad, want := range map[string]string{
		"/dev/holdfast-no-such-disk":     "makes no files among the devices",
		"/dev/shm/../holdfast-no-such":   "makes no files among the devices",
		filepath.Join(dir, "none/r.vol"): "is the shared file system mounted?",
	} {
		if made, err := CreateFile(bad, MinSize, false); made || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v %v", bad, made, err)
		}
		if _, err := os.Lstat(bad); err == nil {
			t.Errorf("%s was made", bad)
		}
	}
	if _, err := CreateFile(filepath.Join(dir, "small"), 1<<20, false); err == nil || !strings.Contains(err.Error(), "64 MiB to 10 GiB") {
		t.Errorf("%v", err)
	}
}

// If the shared file system is not mounted, its directory is local to this machine. No file is created there, not even
// with -f.
func TestVolumeFileIsNotCreatedWithoutMount(t *testing.T) {
	path := fmt.Sprintf("/holdfast-test-%d.vol", os.Getpid())
	defer os.Remove(path)
	if made, err := CreateFile(path, MinSize, false); made || err == nil || !strings.Contains(err.Error(), "Mount the shared file system there") {
		t.Errorf("%v %v", made, err)
	}
	if _, err := os.Lstat(path); err == nil {
		t.Errorf("%s was made", path)
	}
}

// Stable disk names are symbolic links and are followed. Links outside /dev, and links that lead out of it, are not.
func TestStableDiskNames(t *testing.T) {
	link := fmt.Sprintf("/dev/holdfast-test-%d", os.Getpid())
	if err := os.Symlink("null", link); err != nil {
		t.Skip("links in /dev are root's: ", err)
	}
	defer os.Remove(link)
	if real, err := behindLinks(link); err != nil || real != "/dev/null" {
		t.Errorf("%s %v", real, err)
	}
	if _, _, err := OpenDevice(link, false, false); err == nil || strings.Contains(err.Error(), "symbolic link") {
		t.Errorf("the link was not followed: %v", err)
	}
	file := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(link, file); err != nil {
		t.Fatal(err)
	}
	if _, _, err := OpenDevice(file, false, false); err == nil || !strings.Contains(err.Error(), "symbolic link") {
		t.Errorf("a link outside of /dev was followed: %v", err)
	}
	if real, err := behindLinks("/dev/fd"); err == nil {
		t.Errorf("/dev/fd leads to %s", real)
	}
}
