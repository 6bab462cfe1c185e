package archive

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// viewLimit is how many files of an image are listed at once.
const viewLimit = 5000

// View lists the first entries that a restore would write.
func View(ctx context.Context, s Readable, r catalog.Ref, o catalog.Restoring) (out catalog.Viewed, err error) {
	o.Trust.Unverified = true
	err = withImage(ctx, &o, s, r, &out.Restored, func(reading *Reading) error {
		c, err := readCatalogue(ctx, &o, reading)
		if err != nil {
			return err
		}
		defer c.close()
		chosen, err := choose(c, o.Only)
		if err != nil {
			return err
		}
		return c.each(func(_ int, e *listing.Entry) error {
			switch {
			case !chosen.has(e.Name):
			case len(out.Content) == viewLimit:
				out.More++
			default:
				out.Content = append(out.Content, *e)
			}
			return nil
		})
	})
	return out, err
}

// Verify checks the signature and all digests of an image. It needs no private key, but if one is given it must match.
func Verify(ctx context.Context, s Readable, r catalog.Ref, o catalog.Restoring) (out catalog.Restored, err error) {
	o.Trust.Unverified = true
	unknown := false
	verify := func(reading *Reading) error {
		unknown = reading.Image.State == backup.Unknown
		return examine(ctx, &o, reading)
	}
	if err = withImage(ctx, &o, s, r, &out, verify); errors.Is(err, ErrMarked) || err == nil && unknown {
		if _, err = s.Check(ctx, r, Options{}); err == nil { // it was repaired, and counts again
			err = withImage(ctx, &o, s, r, &out, verify)
		}
	}
	return out, err
}

// Examine reads an image that a member sends, to check whether Extract will succeed with it.
func Examine(ctx context.Context, reading *Reading, o catalog.Restoring) error {
	if _, err := identityFor(&o, &reading.Image); err != nil {
		return err
	}
	if reading.Image.Opaque {
		return ErrOpaque
	}
	reading.Guard()
	return examine(ctx, &o, reading)
}

func examine(ctx context.Context, o *catalog.Restoring, reading *Reading) error {
	if reading.Image.Encrypted && o.Identity == "" {
		if err := drain(ctx, reading.List); err != nil {
			return err
		}
	} else {
		c, err := readCatalogue(ctx, o, reading)
		if err != nil {
			return err
		}
		c.close()
	}
	return drain(ctx, reading.Packed)
}
