package aix

import (
	"context"
	"fmt"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Extender = (*FileSystems)(nil)

// blockSize is AIX's unit for file system sizes, in bytes.
const blockSize = 512

// Extend grows the file system and its logical volume; chfs does both online. chfs can also shrink a JFS2, so the
// current size is checked first.
func (x *FileSystems) Extend(ctx context.Context, r executor.Resource, g executor.Growth) (executor.Extension, error) {
	if seen := x.Probe(ctx, r); seen.Status != executor.Running {
		return executor.Extension{}, fmt.Errorf("file system %s cannot be extended: %s", r.Name, seen.Detail)
	}
	return x.grow(ctx, r, g)
}

func (x *FileSystems) grow(ctx context.Context, r executor.Resource, g executor.Growth) (e executor.Extension, err error) {
	f := r.FileSystem
	if e.Before, err = x.size(ctx, r); err != nil {
		return e, err
	}
	e.After = e.Before
	wanted := (g.Bytes + blockSize - 1) / blockSize * blockSize
	if g.More {
		wanted += e.Before
	}
	switch {
	case g.Bytes == 0:
		return e, fmt.Errorf("file system %s: set SIZE, because AIX needs the new size", f.Name)
	case wanted < e.Before:
		return e, fmt.Errorf("%s has %d MiB already, which is more than %d; Holdfast does not shrink file systems", f.MountPoint, e.Before>>20, wanted>>20)
	case wanted == e.Before:
		return e, nil
	}
	o := x.sys.do(ctx, r, "extend", "chfs", "-a", "size="+strconv.FormatInt(wanted/blockSize, 10), f.MountPoint)
	if after, err := x.size(ctx, r); err == nil {
		e.After = after
	}
	if o.Err != nil {
		return e, fmt.Errorf("extend file system %s: %w", f.Name, failed(o))
	}
	return e, nil
}

// size returns the size of a file system in bytes. The file system must be in the node's own table, as chfs requires.
func (x *FileSystems) size(ctx context.Context, r executor.Resource) (int64, error) {
	f := r.FileSystem
	o := x.sys.ask(ctx, r, "lsfs", "-c", f.MountPoint)
	if o.Err != nil {
		return 0, fmt.Errorf("read the size of %s: %w", f.MountPoint, failed(o))
	}
	list, err := parseStanzas(o.Output)
	if err != nil {
		return 0, err
	}
	for _, s := range list {
		if s.point == f.MountPoint && s.device == f.Device && s.blocks > 0 {
			return s.blocks * blockSize, nil
		}
	}
	return 0, fmt.Errorf("the size of %s is unknown because /etc/filesystems of this node has no such file system on %s", f.MountPoint, f.Device)
}
