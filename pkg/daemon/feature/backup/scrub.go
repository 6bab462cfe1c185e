package backup

import (
	"context"
	"maps"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Data can become corrupt after it is written, so the leader periodically rereads each image, one at a time.
const (
	checkEvery = time.Hour           // how often to search for an image to verify
	checkAge   = 30 * 24 * time.Hour // time since the image was last read
	checkAgain = 24 * time.Hour      // delay after a failed check
	checkSpeed = 20 << 20            // bytes per second; nobody is waiting for the result
)

// checkImages starts verifying the least recently read image, if it has gone unread for long enough and nothing else is
// being read.
func (b *Backups) checkImages(ctx context.Context, d *cluster.Definition, now time.Time) {
	b.reconcileSignatures(now)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.checking || !b.checked.IsZero() && now.Sub(b.checked) < checkEvery && !b.checked.After(now) {
		return
	}
	first := b.checked.IsZero()
	if b.checked = now; first {
		return // a new leader has more urgent work
	}
	b.checking = true
	b.Go(func(context.Context) {
		b.checkOldest(ctx, d, now)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.checking = false
	})
}

func (b *Backups) checkOldest(ctx context.Context, d *cluster.Definition, now time.Time) {
	b.mu.Lock()
	ensure(&b.unread)
	maps.DeleteFunc(b.unread, func(_ string, at time.Time) bool { return now.Sub(at).Abs() > checkAgain })
	unread := maps.Clone(b.unread)
	b.mu.Unlock()
	var oldest catalog.Image
	o := order{Do: "check", Bandwidth: checkSpeed}
	for i := range d.Stores {
		r, err := b.once(ctx, order{Do: "list", Address: b.Address(&d.Stores[i])}, 0)
		if err != nil {
			continue // the store check reports this
		}
		for _, image := range r.Images {
			due := image.State.Counts() && now.Sub(image.Checked) > checkAge || image.State == rules.Unknown
			if _, tried := unread[image.String()]; due && !tried && (o.Image == "" || image.Checked.Before(oldest.Checked)) {
				oldest, o.Address = image, b.Address(&d.Stores[i])
				o.Image = image.Ref().String()
			}
		}
	}
	if o.Image == "" {
		return
	}
	r, err := b.once(ctx, o, 0)
	switch {
	case err == nil:
		return
	case r.Image == nil || r.Image.State != rules.Damaged:
		b.Log().Warn("an image could not be read again", "image", o.Image, "error", err)
	default:
		b.damaged(ctx, r.Image)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unread[o.Image] = now
}
