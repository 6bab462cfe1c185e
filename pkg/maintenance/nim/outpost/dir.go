package outpost

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A Dir is the directory of an outpost or of a peer:
//
//	key              the outpost's key
//	peers/NAME.json  what a peer may do; only the administrator writes it
//	joined/DIGEST    the pin of the key that has used the token with this digest
//	link.json        on a peer: its key, and its outpost
type Dir string

const fileFormat = 1

func (d Dir) path(names ...string) string { return filepath.Join(string(d), filepath.Join(names...)) }

// prepare creates the directory and the named subdirectories, and refuses one that other users can enter.
func (d Dir) prepare(below ...string) error {
	for _, name := range append(below, "") {
		if err := os.MkdirAll(d.path(name), 0o700); err != nil {
			return fmt.Errorf("%w. Run the command as root", err)
		}
	}
	info, err := os.Stat(string(d))
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("other users have access to the keys in %s. Run chmod 700 %[1]s", d)
	}
	return err
}

// ownKey returns the outpost's key, creating it on first use.
func (d Dir) ownKey() (key, error) {
	if err := d.prepare("peers", "joined"); err != nil {
		return nil, err
	}
	if k, err := os.ReadFile(d.path("key")); !errors.Is(err, fs.ErrNotExist) {
		return k, err
	}
	if err := writeOnce(d.path("key"), newKey()); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return os.ReadFile(d.path("key"))
}

// writeOnce creates a file atomically. If several callers try at the same time, all but one get fs.ErrExist.
func writeOnce(path string, data []byte) error {
	draft := path + "." + rand.Text()
	if err := durable.Write(draft, data, 0o600); err != nil {
		return err
	}
	defer os.Remove(draft)
	if err := os.Link(draft, path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}
