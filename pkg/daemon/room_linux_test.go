package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// smallNode returns a node whose directories are on one file system of 32 MiB.
func smallNode(t *testing.T) *config.Node {
	t.Helper()
	disk := t.TempDir()
	if err := unix.Mount("small", disk, "tmpfs", 0, "size=32m"); err != nil {
		t.Skipf("a small file system needs the right to mount: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(disk, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	n := &config.Node{Name: "n1", StateDir: filepath.Join(disk, "lib"), LogDir: filepath.Join(disk, "log"), RunDir: t.TempDir()}
	for _, dir := range []string{diskspace.FormerOutputs(n), filepath.Join(n.StateDir, "runner", "actions"), n.LogDir} { // it has run before
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// fillDisk writes the file until the disk is full, and leaves it open.
func fillDisk(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return f
}

// The daemon starts even if an application from an older daemon has filled the disk and keeps printing.
func TestDaemonStartsWhenOutputHasFilledDisk(t *testing.T) {
	n := smallNode(t)
	out := fillDisk(t, filepath.Join(diskspace.FormerOutputs(n), "app_rg.application.app.log"))
	a, err := New(Options{Node: n, BootID: "b1"})
	if err != nil {
		t.Fatal(err)
	}
	if err := diskspace.CheckDir(n.StateDir); err != nil {
		t.Error(err)
	}
	a.opt.Runner.Close()
	if _, err := out.Write([]byte("more\n")); err != nil {
		t.Errorf("the application: %v", err)
	}
}

// The daemon waits while its disk is full or read-only.
func TestDaemonWaitsForWritableStateDirectory(t *testing.T) {
	for name, mend := range map[string]func(n *config.Node) func() error{
		"full": func(n *config.Node) func() error {
			stuff := filepath.Join(filepath.Dir(n.StateDir), "stuff")
			fillDisk(t, stuff)
			return func() error { return os.Truncate(stuff, 0) }
		},
		"read-only": func(n *config.Node) func() error {
			disk := filepath.Dir(n.StateDir)
			if err := unix.Mount("", disk, "", unix.MS_REMOUNT|unix.MS_RDONLY, "size=32m"); err != nil {
				t.Fatal(err)
			}
			return func() error { return unix.Mount("", disk, "", unix.MS_REMOUNT, "size=32m") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := smallNode(t)
			now := mend(n)
			a, err := New(Options{Node: n, BootID: "b1"})
			if err != nil {
				t.Fatal(err)
			}
			a.opt.Runner.Close()
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				time.AfterFunc(time.Minute, func() {
					if err := now(); err != nil {
						t.Error(err)
					}
				})
				if err := diskspace.Await(t.Context(), n.StateDir, a.log); err != nil {
					t.Error(err)
				}
				if waited := time.Since(began); waited < time.Minute || waited > 2*time.Minute {
					t.Errorf("it waited for %v", waited)
				}
			})
		})
	}
}
