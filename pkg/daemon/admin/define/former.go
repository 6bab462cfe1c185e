package define

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The snapshots of a node that no longer belongs to a cluster.

const formerDir = "former"

// SetAutoAside moves the automatic snapshots in dir to a subdirectory, when the node has failed to found or join a cluster.
// The next cluster counts its versions anew, and would take them for its own.
func SetAutoAside(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, autoPrefix+"*.yaml"))
	if err != nil || len(files) == 0 {
		return err
	}
	former := filepath.Join(dir, formerDir)
	if err := os.MkdirAll(former, 0o700); err != nil {
		return err
	}
	for _, file := range files {
		err = errors.Join(err, os.Rename(file, filepath.Join(former, filepath.Base(file))))
	}
	return err
}

// ForgetSecrets leaves no password in the snapshots in dir, when the cluster is deleted on this node. It deletes the automatic
// ones. Named ones belong to the administrator, so they stay, with *** for each secret. Other files are left alone.
func ForgetSecrets(dir string) error {
	var errs []error
	for _, in := range []string{dir, filepath.Join(dir, formerDir)} {
		files, err := filepath.Glob(filepath.Join(in, autoPrefix+"*.yaml"))
		errs = append(errs, err)
		for _, file := range files {
			errs = append(errs, os.Remove(file))
		}
	}
	named, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	for _, file := range named {
		errs = append(errs, stripSecrets(file))
	}
	return errors.Join(append(errs, err)...)
}

func stripSecrets(file string) error {
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	s, err := config.DecodeSnapshot(file, b)
	if err != nil {
		return err
	}
	var found bool
	if s.Definition, found = s.Definition.Masked(); !found {
		return nil
	}
	if b, err = config.EncodeSnapshot(s); err != nil {
		return err
	}
	return durable.Write(file, b, 0o600)
}
