package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// An imageSearch finds the store of an image. The image's job is only a hint, because it may have been renamed, deleted
// or given another store since.
type imageSearch struct {
	b     *Backups
	d     *cluster.Definition
	facts SignedFacts
	ref   catalog.Ref
	named string // the store that the user has named, if any
	// strict is for changes that can cost an image. It refuses to choose between two stores.
	strict bool

	warning string // says which of several images of this name was chosen
}

// with calls do on the store that holds the image.
func (q *imageSearch) with(ctx context.Context, do func(*cluster.Store) (report, error)) (report, error) {
	s, err := q.obviousStore()
	if err != nil {
		return report{}, err
	}
	var r report
	if s != nil {
		// With a signature, the image was found here, and a namesake in another store would be a different image.
		if r, err = do(s); err == nil || q.named != "" || len(q.d.Stores) == 1 || r.Restored.Signature != "" || q.strict && !r.Missing {
			return r, classified(&r, err)
		}
	}
	other, failed := q.askStores(ctx)
	switch {
	case s != nil && (other == s || other == nil):
		return r, classified(&r, err)
	case failed != nil:
		return report{}, failed
	}
	r, err = do(other)
	return r, classified(&r, err)
}

func classified(r *report, err error) error {
	if err != nil && r.Missing {
		return api.Errorf(api.CodeNotFound, "%v", err)
	}
	return err
}

// obviousStore returns the store to try before the others are asked, or nil. It spares the usual restore from waiting for
// a store that has nothing to do with it.
func (q *imageSearch) obviousStore() (*cluster.Store, error) {
	if q.named != "" {
		return storeNamed(q.d, q.named)
	}
	if len(q.d.Stores) == 1 {
		return &q.d.Stores[0], nil
	}
	var only *cluster.Store
	for i := range q.d.Stores {
		if s := &q.d.Stores[i]; q.madeIn(s) {
			if only != nil {
				return nil, nil
			}
			only = s
		}
	}
	if current := q.jobStore(); only != current && current != nil && q.facts.Stores[current.Where()].Adopted {
		return nil, nil // the ledger does not know the images of the store's former cluster
	}
	return only, nil
}

func (q *imageSearch) madeIn(s *cluster.Store) bool {
	return q.facts.HasMade(s.Where(), q.ref.Subject.String(), q.ref.Number)
}

func (q *imageSearch) jobStore() *cluster.Store {
	if j := q.d.Backup(q.ref.Job); j != nil {
		return q.d.Store(j.Store)
	}
	return nil
}

// A holder is a store that has an image of the name.
type holder struct {
	*cluster.Store
	digest string // empty if the image cannot be read
}

// askStores lists the job in all stores, as a query does, and chooses among those that have the image.
func (q *imageSearch) askStores(ctx context.Context) (*cluster.Store, error) {
	b, reports := q.b, make([]report, len(q.d.Stores))
	var all sync.WaitGroup
	for i := range q.d.Stores {
		all.Go(func() {
			defer b.Recover()
			var err error
			if reports[i], err = b.once(ctx, order{Do: "list", Job: q.ref.Job, Address: b.Address(&q.d.Stores[i])}, 0); err != nil {
				reports[i].Silent = err.Error()
			}
		})
	}
	all.Wait()
	var holders []holder
	var silent []string
	for i := range reports {
		s, r := &q.d.Stores[i], &reports[i]
		if at := slices.IndexFunc(r.Images, func(i catalog.Image) bool { return i.Ref() == q.ref }); at >= 0 {
			holders = append(holders, holder{s, r.Images[at].SHA256})
		} else if r.Silent != "" {
			silent = append(silent, s.Name+" ("+r.Silent+")")
			if q.madeIn(s) && (q.strict || s == q.jobStore()) {
				q.warning = fmt.Sprintf("the store %s does not answer, and may have another image named %s", s.Name, q.ref)
			}
		}
	}
	switch {
	case len(holders) > 0:
		return q.choose(holders)
	case len(silent) > 0:
		return nil, fmt.Errorf("no store that answers has the image %s. These could not be read: %s", q.ref, strings.Join(silent, "; "))
	}
	return nil, api.Errorf(api.CodeNotFound, "there is no image %s in any store; clmgr query image shows the images", q.ref)
}

// choose picks one of the stores that have an image of the name. Each store counts its images on its own, so they may
// be different ones.
func (q *imageSearch) choose(holders []holder) (*cluster.Store, error) {
	if q.strict && q.warning != "" {
		return nil, fmt.Errorf("%s. If you mean the one in %s, add STORE=%[2]s", q.warning, holders[0].Name)
	}
	chosen := max(0, slices.IndexFunc(holders, func(h holder) bool { return h.Store == q.jobStore() }))
	first := holders[chosen]
	var others []string
	for _, h := range holders {
		sameDirectory := h.Where() == first.Where() && slices.Equal(h.Nodes, first.Nodes)
		if isCopy := h.digest != "" && h.digest == first.digest; !sameDirectory && (q.strict || !isCopy) {
			others = append(others, h.Name)
		}
	}
	switch {
	case len(others) == 0:
	case q.strict || first.Store != q.jobStore():
		return nil, fmt.Errorf("the stores %s and %s each have an image named %s. Choose one, for example with STORE=%[1]s",
			first.Name, strings.Join(others, " and "), q.ref)
	default:
		q.warning = fmt.Sprintf("this is the image in the store %s. To use the other image named %s, add STORE=%s", first.Name, q.ref, others[0])
	}
	return first.Store, nil
}
