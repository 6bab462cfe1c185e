package repository

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

// onDisk reports whether the text appears anywhere on the disk.
func onDisk(t *testing.T, d *repositorytest.Disk, text string) bool {
	t.Helper()
	all := alignedBlocks(int(d.Size() / BlockSize))
	if err := readBlocks(d.Open(), all, 0); err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(all, []byte(text))
}

// On a volume of the first release, anyone who reads the disk can read the records. Once it is concealed, new records
// are unreadable on disk, and the other node can read both old and new ones.
func TestRecordsAreConcealed(t *testing.T) {
	unhurried(t)
	d, dir := memoryDisk(t, "a", "b"), t.TempDir()
	va := openDisk(t, d, dir, "a", RoleVoter)
	a := claim(t, va)
	if err := a.Append([]byte("password=before")); err != nil {
		t.Fatal(err)
	}
	if !onDisk(t, d, "password=before") {
		t.Fatal("a volume of format 1 is not what it was")
	}
	keeper := openDisk(t, d, dir, "a", RoleKeeper)
	if err := keeper.Change(Change{Conceal: true}); err != nil {
		t.Fatal(err)
	}
	if err := keeper.Change(Change{NewKey: true}); err != nil || !keeper.Conceals() {
		t.Fatalf("the next change of the header ends it: %v", err)
	}
	if err := va.Refresh(); err != nil {
		t.Fatal(err)
	}
	agent := openDisk(t, d, dir, "a", RoleAgent)
	if err := agent.WriteMail("b", Letter{Kind: 7, Body: []byte("password=letter")}); err != nil {
		t.Fatal(err)
	}
	if err := a.Append([]byte("password=after"), bytes.Repeat([]byte("long"), 3000)); err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"password=after", "longlong", "password=letter"} {
		if onDisk(t, d, secret) {
			t.Errorf("%q can be read on the disk", secret)
		}
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	va.Close()
	wantRecords(t, claim(t, openDisk(t, d, dir, "b", RoleVoter)), "password=before", "password=after", string(bytes.Repeat([]byte("long"), 3000)))
	mail, err := openDisk(t, d, dir, "b", RoleAgent).ReadMail()
	if err != nil || len(mail) != 1 || string(mail[0].Letters[0].Body) != "password=letter" {
		t.Errorf("the mail: %+v, %v", mail, err)
	}
}

// Only its owner can access a volume's file, even if it was created with the usual umask.
func TestVolumeFileIsPrivate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "repo.vol")
	if err := os.WriteFile(path, make([]byte, MinLabSize), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, 0o664); err != nil {
		t.Fatal(err)
	}
	if _, err := Format(FormatOptions{Path: path, Cluster: testCluster, Node: "a", Members: members("a", "b"), Authority: repositorytest.Authority("a"),
		Timings: testTimings, Lab: true}); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("other users may use it: %v %v", info.Mode(), err)
	}
}

// A file on a network file system keeps its mode, because some nodes may depend on it.
func TestFileModeIsKeptOnNetworkFileSystem(t *testing.T) {
	path := filepath.Join(t.TempDir(), "repo.vol")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o666)); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	keepPrivate(f, true)
	if warning := publicFile(ondisk.DirectFile{File: f}, path); !strings.Contains(warning, "mode is 0666") {
		t.Errorf("the mode was changed, or nobody is warned: %q", warning)
	}
	keepPrivate(f, false)
	if warning := publicFile(ondisk.DirectFile{File: f}, path); warning != "" {
		t.Errorf("elsewhere: %s", warning)
	}
}
