package backup

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A store may be a share that hangs, and a process that reads it then cannot be interrupted. So only clworker touches
// stores. It gets an order on its standard input, and writes a report into a file.
type (
	order  = orders.Backup
	report = orders.Report
)

// errFinal marks failures that a retry would not fix.
var errFinal = errors.New("another try would fail too")

type finalError struct{ error }

func (finalError) Is(target error) bool { return target == errFinal }

// sharesOf lists all subjects whose images go into the store.
func sharesOf(d *cluster.Definition, s *cluster.Store) []orders.Share {
	var out []orders.Share
	for i := range d.Backups {
		if j := &d.Backups[i]; j.Command == "" && d.Store(j.Store) == s {
			for _, of := range subjects(d, j) {
				out = append(out, orders.Share{Job: j.Name, Of: of, Keep: j.Kept()})
			}
		}
	}
	return out
}

// cleanReports removes the reports written by an earlier daemon's processes.
func cleanReports(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.MkdirAll(filepath.Clean(dir), 0o700)
}
