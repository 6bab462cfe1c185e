//go:build linux

package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file takes snapshots of a lab's machines and puts them back. A snapshot has the disks, but not the memory.

// A manner is a way to put a snapshot back. Each leaves other evidence.
type manner string

const (
	inPlace      manner = "in place"           // as cp -a does: the files have changed after their last write
	newDirectory manner = "as a new directory" // as from a backup: the directories have other inodes
	traceless    manner = "without a trace"    // as a hypervisor does
)

var manners = []manner{inPlace, newDirectory, traceless}

// disksOf returns the host's paths of the node's state directory, and of its database if it has one.
func (w *world) disksOf(node string) []string {
	disks := []string{w.NodePath(node, "lib", "")}
	if data := w.NodePath(node, "log", "postgresql"); isThere(data) {
		disks = append(disks, data)
	}
	return disks
}

func isThere(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// copyDisks copies the disks of a node, which stands still for that moment, and returns the directory of the copies.
func (w *world) copyDisks(node string) string {
	dir := w.t.TempDir()
	defer w.standStill(node)()
	must(w.t, "cp", slices.Concat([]string{"-a", "--sparse=always"}, w.disksOf(node), []string{dir})...)
	return dir
}

// putBack gives a node that is down the disks that copyDisks has copied.
func (w *world) putBack(node, dir string, how manner) {
	for _, disk := range w.disksOf(node) {
		copied := filepath.Join(dir, filepath.Base(disk))
		check(w.t, filepath.WalkDir(disk, func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil, path == disk:
				return err
			case !e.IsDir():
				return os.Remove(path)
			case how != newDirectory && isThere(copied+strings.TrimPrefix(path, disk)):
				return nil
			}
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			return fs.SkipDir
		}))
		must(w.t, "cp", "-a", copied+"/.", disk)
		if how == traceless { // no program can set the time of a change, but it can be made that of the last write
			must(w.t, "find", disk, "-type", "f", "-exec", "touch", "{}", "+")
		}
	}
	if slices.Contains(w.up(), node) {
		w.t.Fatalf("%s has booted while its snapshot was put back", node)
	}
}

// copyVolume copies the repository volume, and returns the copy's path.
func (w *world) copyVolume() string {
	copied := filepath.Join(w.t.TempDir(), "volume")
	defer w.standStill(w.nodes...)()
	must(w.t, "cp", "--sparse=always", w.SharedPath(filepath.Base(volume)), copied)
	return copied
}

// putVolumeBack restores the volume below the nodes that run, in one moment as a disk array does.
func (w *world) putVolumeBack(copied string) {
	defer w.standStill(w.nodes...)()
	must(w.t, "dd", "if="+copied, "of="+w.SharedPath(filepath.Base(volume)), "bs=1M", "conv=notrunc,fsync")
}

// standStill pauses those of the nodes that run.
func (w *world) standStill(nodes ...string) (resume func()) {
	paused := slices.DeleteFunc(w.up(), func(n string) bool { return !slices.Contains(nodes, n) })
	for _, n := range paused {
		check(w.t, w.Pause(w.ctx(), n))
	}
	return func() {
		for _, n := range paused {
			_ = w.Resume(w.ctx(), n) // its watchdog may have reset it
		}
	}
}
