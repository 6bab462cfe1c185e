package backupjob

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// take creates an image, judges it, and deletes the images that are no longer needed. A doubtful image stays in the
// store, so that an administrator can accept it.
func (o *task) take(ctx context.Context, s stores.Store, p *archive.Progress, r *orders.Report) error {
	subject := o.About.Subject
	before, _ := s.List(subject.Job) // Prune checks again, and deletes no image that could not be read
	baseline := rules.Judge(catalog.Facts(before, subject)).Next
	o.watched, baseline.Filled, baseline.Guard = baseline.Filled, nil, o.Guard
	unseen := o.Above != 0 && !slices.ContainsFunc(before, func(i catalog.Image) bool { return i.Subject == subject && i.Number == o.Above })
	if unseen {
		baseline.Unseen = o.LastSize
	}
	err := o.makeImage(ctx, s, baseline, p, r)
	for _, makeRoom := range o.waysToMakeRoom(s) {
		if errors.Is(err, catalog.ErrFull) && ctx.Err() == nil && makeRoom() {
			err = o.makeImage(ctx, s, baseline, p, r)
		}
	}
	if err != nil {
		return err
	}
	note, err := judge(before, *r.Image)
	if note != "" {
		o.found.notef("%s", note)
	}
	if gone := rules.Dropped(o.watched, o.About.Baseline.Filled); len(gone) > 0 && err == nil && o.Guard != rules.GuardNone {
		o.found.notef("the job no longer reads %s: the last image with that stays until you run clmgr modify image %s ACCEPT=yes",
			short(strings.Join(gone, ", ")), r.Image)
	}
	if unseen {
		o.found.notef("the last good image, number %d, is not in the store or cannot be read", o.Above)
	}
	if why := s.Exposed(); why != "" { // a refusal would leave the cluster without any image
		o.found.notef("other users can delete or replace the store's images: %s", why)
	}
	r.Notes = o.found.String()
	_, _, _ = s.Prune(subject, o.Keep) // the image is stored, whatever happens to the older ones
	images, _ := s.List(subject.Job)
	r.Kept = max(1, len(orders.GoodImages(images, subject)))
	return err
}

// makeImage reads the source into the store, if there is space.
func (o *task) makeImage(ctx context.Context, s stores.Store, baseline rules.Baseline, p *archive.Progress, r *orders.Report) error {
	if err := s.CheckRoom(o.About.Subject); err != nil {
		return err
	}
	o.About.Baseline, o.found = &baseline, survey{}
	from, err := o.origin(ctx)
	if err != nil {
		return err
	}
	compression, err := catalog.ParseCompression(o.Compress)
	if err != nil {
		return errors.Join(err, from.close())
	}
	baseline.Exact = from.aix != nil || o.Volumes != nil && o.Volumes.Live != ""
	o.About.Begun, o.About.Root, o.About.Format = time.Now().UTC(), from.root, from.format
	options := archive.Options{Compression: compression, Opaque: from.opaque, Recipients: o.Encrypt, Bandwidth: o.Bandwidth, Idle: idleLimit, Progress: p,
		Watch: o.found.watch, Above: o.Above}
	var image catalog.Image
	if from.aix != nil {
		image, err = o.takeAIX(ctx, s, from.aix, options)
	} else {
		image, err = s.Take(ctx, o.About, from.stream, options)
	}
	if from.aix != nil && image.Sum.Report.Changed > 0 {
		o.found.notef("%s could not archive some files (0512-003), as when they vanish meanwhile: %q", from.format,
			short(strings.Join(image.Sum.Report.Messages, " ")))
	}
	left := from.close()
	if err != nil {
		return errors.Join(err, left)
	}
	if left != nil {
		o.found.notef("%v", left)
	}
	r.Image = &image
	return nil
}

// An origin is the source of a backup: a stream, or a program that writes the image file itself.
type origin struct {
	stream archive.Source
	aix    *archive.AIXImage // mksysb, savevg
	opaque bool              // the stream is not tar
	format string            // the image's file extension; tar if empty
	root   string            // the directory that the names in the image are relative to
	end    func() error      // removes anything created for the backup, such as a snapshot; may be nil
}

func (f origin) close() error {
	if f.end == nil {
		return nil
	}
	return f.end()
}

// origin prepares the order's source.
func (o *task) origin(ctx context.Context) (origin, error) {
	if o.Host != "" {
		return o.outside(ctx)
	}
	if o.Volumes != nil {
		return o.volumes()
	}
	if o.AIX && len(o.Files) == 0 {
		return o.aixImage("")
	}
	files, err := o.files()
	return origin{stream: files, root: files.Root}, err
}
