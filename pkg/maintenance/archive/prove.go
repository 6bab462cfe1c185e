package archive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/target"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A Provable is a store whose images can be tested.
type Provable interface {
	Readable
	Proven(r catalog.Ref) error
}

// Prove restores an image into a new directory below scratch, compares every file with the image's list, and removes
// the directory. If everything matches, the image is proven.
func Prove(ctx context.Context, s Provable, r catalog.Ref, scratch string, o catalog.Restoring) (catalog.Restored, error) {
	o.Trust.Unverified = true
	tree, err := target.Open(scratch)
	if err != nil {
		return catalog.Restored{}, err
	}
	defer tree.Close()
	if _, err := tree.Inspect(0); err != nil {
		return catalog.Restored{}, err
	}
	removeAbandoned(scratch)
	dir, err := os.MkdirTemp(scratch, fmt.Sprintf("%s%d-*", scratchName, os.Getpid()))
	if err != nil {
		return catalog.Restored{}, err
	}
	defer os.RemoveAll(dir)
	o.To, o.Only, o.Overwrite = dir+"/files", nil, false // dir stays private, whatever mode the image's root has
	out, err := restore(ctx, s, r, o, func(c *catalogue) error {
		list, err := c.text()
		if err == nil {
			err = Compare(ctx, list, o.To)
		}
		if err != nil {
			return fmt.Errorf("image %s was restored, but %w", r, err)
		}
		return nil
	})
	if err != nil {
		return out, err
	}
	return out, s.Proven(r)
}

// Proven records that a test has restored the image.
func (s *Store) Proven(r catalog.Ref) error {
	_, err := s.update(r, func(i *catalog.Image) error {
		if i.State == backup.Damaged {
			return fmt.Errorf("image %s is %s: %s", r, i.State, i.Reason)
		}
		i.State, i.Reason = backup.Proven, ""
		return nil
	})
	return err
}

// scratchName is the name prefix of a test's directory. The process ID follows it.
const scratchName = "holdfast-test-"

// removeAbandoned removes the leftovers of tests whose process was killed.
func removeAbandoned(scratch string) {
	dirs, _ := filepath.Glob(filepath.Join(scratch, scratchName+"*")) // the pattern is valid
	for _, dir := range dirs {
		number, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), scratchName), "-")
		pid, err := strconv.Atoi(number)
		info, gone := os.Lstat(dir)
		if err != nil || pid <= 0 || gone != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
			continue
		}
		if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			os.RemoveAll(dir) //nolint:errcheck // the next test tries again
		}
	}
}
