package evidence

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A sight is one round of questions to the child, for one goroutine. It remembers a failure, so that a fact is never
// made of half a look.
type sight struct {
	*Evidence
	ctx  context.Context //nolint:containedctx // it lasts for one round
	site func() drift.Site
	// undefined is undefinedAddresses, once for all groups.
	undefined func() []netip.Prefix
	err       error
}

func (e *Evidence) sight(ctx context.Context, d *cluster.Definition) *sight {
	return &sight{Evidence: e, ctx: ctx, site: sync.OnceValue(func() drift.Site { return e.site(ctx, d) }),
		undefined: sync.OnceValue(func() []netip.Prefix { return e.undefinedAddresses(d) })}
}

// see returns the zero value if the call fails.
func see[Q, A any](s *sight, call drift.Call[Q, A], q Q) A {
	ctx, cancel := context.WithTimeout(s.ctx, askLimit)
	defer cancel()
	a, err := call.Ask(ctx, s.needs.Looker, s.site(), q)
	s.err = cmp.Or(s.err, err)
	return a
}

// failed reports whether a call has failed since it was last asked. The old fact then stays, and grows old.
func (s *sight) failed(k key) bool {
	err := s.err
	if s.err = nil; err != nil && !errors.Is(err, drift.ErrReleased) {
		s.fail(k, "anything now: "+err.Error(), errors.Is(err, drift.ErrBroken))
	}
	return err != nil
}

func (s *sight) conclude(k key, f fact) {
	if !s.failed(k) {
		s.set(k, f)
	}
}

// while returns a sight that ends as soon as a state fails the test, because a file system may then be about to go.
func (s *sight) while(holds func(*state.State) bool) (_ *sight, done func()) {
	ctx, cancel := context.WithCancelCause(s.ctx)
	go func() {
		defer s.Recover()
		for news := s.News(); holds(s.View()); news = s.News() {
			select {
			case <-news:
			case <-ctx.Done():
				return
			}
		}
		cancel(drift.ErrReleased)
	}()
	return &sight{Evidence: s.Evidence, ctx: ctx, site: s.site, undefined: s.undefined}, func() { cancel(nil) }
}

func (e *Evidence) site(ctx context.Context, d *cluster.Definition) drift.Site {
	site := drift.Site{Key: e.needs.Key, Shared: append(readiness.MountPoints(ctx, d), e.recalledMountPoints(d)...),
		Round: rand.Uint64()} //nolint:gosec // it only has to differ from the others
	for i := range d.Nodes {
		n, words := &d.Nodes[i], &site.Others
		if n.Name == e.Name() {
			words = &site.Own
		}
		short, _, _ := strings.Cut(n.Name, ".")
		*words = append(*words, short)
		for _, address := range slices.Sorted(maps.Values(n.Addresses)) {
			*words = append(*words, member.PlainAddress(address))
		}
	}
	return site
}
