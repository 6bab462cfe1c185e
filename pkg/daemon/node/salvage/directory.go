// Package salvage keeps a node with a damaged state directory from being reset. Its daemon runs on a copy of the files
// that it can read, and takes no part in the log. It renews its lease, gets the state from the other members, and hands
// its groups over. The log in the state directory is never touched, because it may only be of a newer format.
//
// Why this cannot give a group two holders. The daemon casts no vote and acknowledges nothing, so what its store has
// forgotten does not matter. It sees only committed states, as a follower does, and stays under its lease. It starts no
// group, so it breaks no tombstone that was lost. And it reports a release only with the records of what runs here:
// without them there is no salvage, and the node is reset.
package salvage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Damage is a failure to use a file of the state directory.
type Damage struct{ Err error }

func (d Damage) Error() string { return d.Err.Error() }
func (d Damage) Unwrap() error { return d.Err }

// Names in the state directory, and in its copy.
const (
	runnerDir      = "runner"
	tombstonesFile = "tombstones"
	lifeFile       = "life.json"
	whyFile        = "why" // only in the copy, which is complete once it has this file
)

// Dir returns the place of the copy.
func Dir(n *config.Node) string { return filepath.Join(n.RunDir, "salvage") }

// LogDir returns the directory of the empty log that the daemon opens instead of its own.
func LogDir(copied string) string { return filepath.Join(copied, "raft") }

// Begin copies the state directory, and records why.
func Begin(n *config.Node, why string) error {
	to := Dir(n)
	if err := errors.Join(os.RemoveAll(to), os.Mkdir(to, 0o700)); err != nil {
		return err
	}
	err := copyState(n.StateDir, to)
	if err == nil {
		err = os.WriteFile(filepath.Join(to, whyFile), []byte(why), 0o600)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(to))
	}
	return nil
}

func copyState(from, to string) error {
	for _, name := range []string{"identity", runnerDir} {
		if err := copyTree(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		err := copyFile(from, to, e)
		// Without these the node would mistake its boot or its cluster. It learns the rest again, or does without.
		if err != nil && (e.Name() == "boot.json" || e.Name() == "epoch.json") {
			return err
		}
	}
	if _, err := executor.OpenTombstones(filepath.Join(to, tombstonesFile)); err != nil {
		return os.Remove(filepath.Join(to, tombstonesFile))
	}
	return nil
}

// formerOutputs is the directory below the runner's in which older versions keep the output of applications.
const formerOutputs = "output"

func copyTree(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, e := range entries {
		if !e.IsDir() {
			err = copyFile(from, to, e)
		} else if e.Name() != formerOutputs {
			err = copyTree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maxFile bounds what is copied, because the run directory is small.
const maxFile = 4 << 20

// copyFile copies a regular file, and skips anything else.
func copyFile(from, to string, e fs.DirEntry) error {
	info, err := e.Info()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	path := filepath.Join(from, e.Name())
	if info.Size() > maxFile {
		return fmt.Errorf("%s is larger than %d bytes", path, maxFile)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, e.Name()), b, 0o600)
}

// Begun returns why an earlier daemon has made the copy. ok is false if there is none, or if a daemon of a version
// that knows no copy has opened the log since.
func Begun(n *config.Node) (why string, ok bool) {
	path := filepath.Join(Dir(n), whyFile)
	made, err := os.Stat(path)
	if err != nil {
		return "", false
	}
	if opened, err := os.Stat(filepath.Join(LogDir(n.StateDir), "identity.json")); err == nil && opened.ModTime().After(made.ModTime()) {
		return "", false
	}
	b, err := os.ReadFile(path)
	return string(b), err == nil
}

// End brings what the daemon has recorded in the copy back into the state directory, and removes the copy. It may be
// repeated after a crash.
func End(n *config.Node) error {
	_, begun := Begun(n)
	if _, err := os.Stat(filepath.Join(n.StateDir, "identity")); begun && err == nil { // otherwise the node begins anew
		if err := copyBack(Dir(n), n.StateDir); err != nil {
			return fmt.Errorf("bring the records in %s back into the state directory: %w", Dir(n), err)
		}
	}
	if err := os.Remove(filepath.Join(Dir(n), whyFile)); begun && err != nil {
		return err
	}
	return os.RemoveAll(Dir(n))
}

func copyBack(from, to string) error {
	// The runner's directory itself stays, because it gives the cgroups their name.
	runner := filepath.Join(to, runnerDir)
	entries, _ := os.ReadDir(runner) // the copying reports what is wrong with it
	for _, e := range entries {
		if e.Name() == formerOutputs {
			continue
		}
		if err := os.RemoveAll(filepath.Join(runner, e.Name())); err != nil {
			return err
		}
	}
	if err := copyTree(filepath.Join(from, runnerDir), runner); err != nil {
		return err
	}
	if life, err := os.Lstat(filepath.Join(from, lifeFile)); err == nil {
		if err := copyFile(from, to, fs.FileInfoToDirEntry(life)); err != nil {
			return err
		}
	}
	return mergeTombstones(filepath.Join(from, tombstonesFile), filepath.Join(to, tombstonesFile))
}

func mergeTombstones(from, to string) error {
	made, err := executor.OpenTombstones(from)
	if err != nil {
		return err
	}
	kept, err := executor.OpenTombstones(to)
	if err != nil {
		return nil // the daemon refuses that file, and says what to do
	}
	for group, generation := range made.Highest() {
		if err := kept.Write(group, generation); err != nil {
			return err
		}
	}
	return nil
}
