package backupjob

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
)

// mounted reports whether the order's store is a directory of this machine.
func (o *task) mounted() bool { return filepath.IsAbs(o.Store) && len(o.Keepers) == 0 }

// ownStore opens this node's directory of a store that is kept on members. A new disk becomes a store automatically.
func (o *task) ownStore(ctx context.Context) (*archive.Store, error) {
	if err := o.lookOwn(); err != nil {
		return nil, err
	}
	s, err := archive.Create(ctx, o.Store, o.Owner)
	if err == nil {
		s.SignWith(o.Signer)
	}
	return s, err
}

// lookOwn refuses a directory in which this node cannot keep images. A directory on the root file system would look the
// same as an unmounted disk.
func (o *task) lookOwn() error {
	if same, err := archive.SameFileSystem(o.Store, "/"); err == nil && same {
		return fmt.Errorf("%s is on the root file system: mount another file system there", o.Store)
	}
	return o.lookDirectory()
}

// look refuses a location that cannot be a store on this node. It does not matter yet whether a server has the
// directory.
func (o *task) look(ctx context.Context) (err error) {
	switch {
	case len(o.Keepers) > 0:
		err = o.lookOwn()
	case !strings.Contains(o.Store, "://"):
		err = o.lookDirectory()
	case o.Key != "":
		if _, err = os.Stat(o.Key); err != nil {
			err = fmt.Errorf("the key for the store cannot be used: %w", err)
		}
	}
	if err != nil || o.Do == "create" { // a store that is already in the definition is no longer refused
		return err
	}
	return archive.Probe(ctx, o.Store, o.Owner, append(o.SSH(), "-oConnectTimeout=5")...)
}

func (o *task) lookDirectory() error {
	info, err := os.Stat(o.Store)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s does not exist: create it, and mount the share or disk there", o.Store)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", o.Store)
	}
	same, err := archive.SameFileSystem(o.Store, o.State)
	if err == nil && same {
		err = fmt.Errorf("%s is on the same file system as the daemon's state (%s), and a full one would stop the cluster's log. Mount a share or another disk there", o.Store, o.State)
	}
	return err
}
