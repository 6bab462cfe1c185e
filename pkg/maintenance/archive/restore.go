package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/target"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Reasons for refusing a restore. Nothing has been changed when one is returned.
var (
	ErrExists  = errors.New("files exist already")
	ErrForeign = errors.New("the image belongs to another node")
	ErrOpaque  = error(problem.ImageOpaque)
	ErrNoMatch = errors.New("the image has no such file")
	ErrLink    = target.ErrLink
)

// Restore restores files of an image on this machine. It reads the image twice: first to verify that it is intact, and
// then to write the files. Unlike staging a copy, this needs no more space than the largest file, and works across
// mount points.
func Restore(ctx context.Context, s Readable, r catalog.Ref, o catalog.Restoring) (catalog.Restored, error) {
	return restore(ctx, s, r, o, func(*catalogue) error { return nil })
}

// restore calls the function then once all files are written.
func restore(ctx context.Context, s Readable, r catalog.Ref, o catalog.Restoring, then func(*catalogue) error) (out catalog.Restored, err error) {
	var x *extraction
	defer func() { x.close() }()
	err = withImage(ctx, &o, s, r, &out, func(reading *Reading) (err error) {
		x.close()
		if x, err = prepareRestore(ctx, &o, reading, &out); err != nil {
			return err
		}
		return drain(ctx, reading.Packed)
	})
	if err != nil {
		return out, unchanged(err)
	}
	reading, err := s.Read(r)
	if err != nil {
		return out, unchanged(err)
	}
	err = x.run(ctx, reading.Packed)
	reading.Close()
	if errors.Is(err, catalog.ErrDamaged) {
		markDamaged(ctx, &o, s, r)
	}
	if err != nil {
		return out, err
	}
	return out, then(x.list)
}

// Extract restores an image that a member has checked and sends, in one pass. Each file is compared with the list before
// it gets its name.
func Extract(ctx context.Context, i catalog.Image, list, packed io.Reader, o catalog.Restoring) (out catalog.Restored, err error) {
	reading := &Reading{Image: i, List: list, Packed: packed}
	x, err := prepareRestore(ctx, &o, reading, &out)
	if err != nil {
		return out, unchanged(err)
	}
	defer x.close()
	err = x.run(ctx, reading.Packed)
	return out, err
}

func unchanged(err error) error { return fmt.Errorf("%w. Nothing was restored", err) }

// copiesTried bounds how many copies of an image are read.
const copiesTried = 8

// withImage calls use with a trusted image. If use finds damage, the image is marked, and use is called again with
// another copy if there is one.
func withImage(ctx context.Context, o *catalog.Restoring, s Readable, r catalog.Ref, out *catalog.Restored, use func(*Reading) error) error {
	var damage error
	for range copiesTried {
		reading, err := s.Read(r)
		if err == nil {
			if err = admit(o, reading, out); err == nil {
				err = use(reading)
			}
			reading.Close()
		} else if damage != nil && !errors.Is(err, catalog.ErrDamaged) {
			break // there is no other copy
		} else if !errors.Is(err, catalog.ErrDamaged) {
			return err
		}
		if err == nil {
			return nil
		}
		damage = fmt.Errorf("image %s: %w", r, err)
		if !errors.Is(err, catalog.ErrDamaged) || !markDamaged(ctx, o, s, r) {
			break
		}
	}
	return damage
}

func admit(o *catalog.Restoring, reading *Reading, out *catalog.Restored) error {
	mark := reading.Image.Mark
	*out = catalog.Restored{Signature: o.Trust.Judge(mark), Signer: mark.Signer}
	warning, err := o.Trust.Admit(mark)
	if warning != "" {
		out.Warnings = []string{warning}
	}
	reading.Guard()
	return err
}

// markDamaged has the store read the image again, so that a transfer error does not get a good image marked. It reports
// whether other copies can be tried.
func markDamaged(ctx context.Context, o *catalog.Restoring, s Readable, r catalog.Ref) bool {
	i, _ := s.Check(ctx, r, Options{}) // the result is in the image's state
	if i.State == backup.Damaged && o.OnDamage != nil {
		o.OnDamage(i)
	}
	return i.State == backup.Damaged && len(i.Keepers) > 0
}

func identityFor(o *catalog.Restoring, i *catalog.Image) (*Identity, error) {
	if !i.Encrypted {
		return nil, nil
	}
	return ReadIdentity(o.Identity)
}

func readCatalogue(ctx context.Context, o *catalog.Restoring, reading *Reading) (*catalogue, error) {
	key, err := identityFor(o, &reading.Image)
	if err != nil {
		return nil, err
	}
	return loadCatalogue(ctx, reading, key)
}

// prepareRestore reads the list and checks whether its files can be restored. It changes nothing.
func prepareRestore(ctx context.Context, o *catalog.Restoring, reading *Reading, out *catalog.Restored) (_ *extraction, err error) {
	i, to := &reading.Image, filepath.Clean(o.To)
	switch {
	case !filepath.IsAbs(to):
		return nil, fmt.Errorf("%q must be an absolute path", o.To)
	case i.Opaque:
		return nil, fmt.Errorf("%w (%s)", ErrOpaque, i.File())
	case o.Node != "" && o.Node != i.Node && i.Of == i.Node && to == filepath.Clean(i.Root):
		return nil, fmt.Errorf("%w: it was read on %s. On %s, restore it into another directory than %s", ErrForeign, i.Node, o.Node, to)
	}
	x := &extraction{image: *i, out: out}
	if x.list, err = readCatalogue(ctx, o, reading); err == nil {
		x.chosen, err = choose(x.list, o.Only)
	}
	if err == nil {
		x.tree, err = target.Open(to)
	}
	if err == nil {
		x.tree.Overwrite, x.tree.Parent, x.tree.Warn = o.Overwrite, x.parent, x.warn
		err = x.plan(ctx)
	}
	if errors.Is(err, ErrLink) {
		err = fmt.Errorf("%w. Use another directory, or remove the link", err)
	}
	if err != nil {
		x.close()
		return nil, err
	}
	return x, nil
}

// room tracks the free space of one file system during a restore.
type room struct {
	where            string
	free, used, peak int64
}

// plan checks the destination of each file.
func (x *extraction) plan(ctx context.Context) error {
	taken, first, rooms := 0, "", map[uint64]*room{}
	err := x.list.each(func(at int, e *listing.Entry) (err error) {
		if at == 0 {
			owner := 0
			if rooted(e.Name) == "/" {
				owner = e.UID
			}
			if x.empty, err = x.tree.Inspect(owner); err != nil {
				return err
			}
		}
		switch {
		case !x.chosen.has(e.Name):
			return context.Cause(ctx)
		case slices.Contains(strings.Split(e.Name+"/"+hardLink(e), "/"), ".."):
			return fmt.Errorf("the name %q leads out of the directory", e.Name)
		case e.Kind == listing.Hardlink && !x.chosen.has(e.Link):
			return fmt.Errorf("%s is a hard link to %s: name both in FILES", e.Name, e.Link)
		}
		x.last = at
		p, err := x.tree.Look(e.Name, e.Kind == listing.Directory)
		if err != nil {
			return err
		}
		if p.Taken {
			if taken++; first == "" {
				first = x.tree.Shown(e.Name)
			}
		}
		if rooms[p.Device] == nil {
			r := &room{}
			if r.free, r.where, err = x.tree.Room(); err != nil {
				r.free = -1 // a file that does not fit still does no harm
			}
			rooms[p.Device] = r
		}
		if r := rooms[p.Device]; e.Kind == listing.File { // the old file is removed only when the new one is complete
			r.peak = max(r.peak, r.used+e.Size)
			r.used += e.Size - p.Frees
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return err
	}
	if taken > 1 {
		first += fmt.Sprintf(" and %d more", taken-1)
	}
	if taken > 0 && !x.tree.Overwrite {
		return fmt.Errorf("%w: %s. Use another directory, or OVERWRITE=yes", ErrExists, first)
	}
	x.tree.Overwrite = x.tree.Overwrite || x.empty // an archive may contain a name twice
	for _, r := range rooms {
		if r.free >= 0 && r.free < r.peak {
			return fmt.Errorf("%s has no room for the files: %d MiB are free, and %d MiB are needed. "+
				"An old file stays until the new one is whole, so make room, or remove large old files first", r.where, r.free>>20, r.peak>>20+1)
		}
	}
	return nil
}

func hardLink(e *listing.Entry) string {
	if e.Kind == listing.Hardlink {
		return e.Link
	}
	return ""
}
