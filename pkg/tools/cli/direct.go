package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// This file reads a backup store in clmgr's own process, for use when there is no cluster.

// A directStore is a directory or a URL.
type directStore struct {
	Where string
	Key   string // for SSH; empty: the user's own
	// Trusted has the fingerprints that this node's cluster trusts, if there is one. Other signers cause a warning.
	Trusted []string
	// Known has the names and places of that cluster's stores, for the message about a place that is no store.
	Known []string
}

// open opens the store without a cluster identity, so it can neither write nor delete images.
func (s *directStore) open(ctx context.Context) (stores.Store, error) {
	store, err := stores.Open(ctx, stores.Address{Store: s.Where, Key: s.Key})
	if errors.Is(err, catalog.ErrNoStore) && len(s.Known) > 0 {
		err = fmt.Errorf("%w. The cluster's stores are: %s", err, strings.Join(s.Known, ", "))
	}
	return store, err
}

// Images lists the images of a job, or of all. If there are signers, each image must be signed by one of them.
func (s *directStore) Images(ctx context.Context, job string, signers []string) (api.ImageList, error) {
	out := api.ImageList{Images: []api.BackupImage{}}
	signers, err := catalog.ParseSigners(signers)
	if err != nil {
		return out, err
	}
	store, err := s.open(ctx)
	if err != nil {
		return out, refusal(err)
	}
	defer store.Close()
	images, err := store.List(job)
	if err != nil && len(images) == 0 {
		return out, refusal(err)
	}
	if err != nil {
		out.Silent = map[string]string{s.Where: err.Error()}
	}
	if why := store.Exposed(); why != "" {
		out.Exposed = map[string]string{s.Where: why}
	}
	out.Images = catalog.ImagesForAPI(images, s.Where, s.Where, func(catalog.Ref) seal.Trust {
		if len(signers) == 0 {
			return seal.Trust{Signers: s.Trusted}
		}
		return seal.Trust{Signers: signers, Required: true}
	})
	return out, nil
}

// Restore does on this machine what the daemon does for the same request.
func (s *directStore) Restore(ctx context.Context, q api.RestoreImage) (api.ImageRestored, error) {
	ref, err := catalog.ParseRef(q.Image)
	if err != nil {
		return api.ImageRestored{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	o, err := catalog.RestoringOf(&q, seal.Trust{Signers: s.Trusted})
	if err != nil {
		return api.ImageRestored{}, err
	}
	defer interrupt.Protect()() // it removes half-written files
	store, err := s.open(ctx)
	if err != nil {
		return api.ImageRestored{}, refusal(err)
	}
	defer store.Close()
	var v catalog.Viewed
	switch {
	case q.List:
		v, err = archive.View(ctx, store, ref, o)
	case q.Verify:
		v.Restored, err = archive.Verify(ctx, store, ref, o)
	case q.Test:
		v.Restored, err = archive.Prove(ctx, store, ref, o.To, o)
	default:
		v.Restored, err = archive.Restore(ctx, store, ref, o)
	}
	host, _ := os.Hostname() // only for the message
	return catalog.RestoredForAPI(host, v), refusal(err)
}

// refusal gives an error the code that the daemon would give it.
func refusal(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, catalog.ErrNoImage), errors.Is(err, archive.ErrNoMatch):
		return api.Errorf(api.CodeNotFound, "%v", err)
	}
	return api.Errorf(api.CodeRefused, "%v", err)
}
