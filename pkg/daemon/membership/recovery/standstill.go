package recovery

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A node without a leader looks at the others as a forced configuration would, so that its status advises one only
// where it would be accepted. This decides nothing: Prepare makes all checks again.

// surveyEvery is longer than an election takes, so a takeover causes no survey.
const surveyEvery = 2 * time.Second

type surveys struct {
	began lease.Instant // of the last one, or when a leader was last known; loop goroutine only
	busy  atomic.Bool
	last  atomic.Pointer[api.Standstill]
}

// Standstill returns what the last survey has found.
func (rec *Recovery) Standstill() *api.Standstill {
	return cmp.Or(rec.surveys.last.Load(), &api.Standstill{Refused: "it has yet to find out what the other members know"})
}

// Survey begins one if it is due. Call it only from the loop goroutine.
func (rec *Recovery) Survey() {
	s, now := &rec.surveys, rec.Now()
	if rec.Leader() != "" || rec.log.Load() == nil || s.began == 0 {
		s.began = now
		s.last.Store(nil)
	} else if now.Sub(s.began) >= surveyEvery && s.busy.CompareAndSwap(false, true) {
		s.began = now
		rec.Go(func(ctx context.Context) {
			defer s.busy.Store(false)
			s.last.Store(rec.survey(ctx))
		})
	}
}

func (rec *Recovery) survey(ctx context.Context) *api.Standstill {
	view, unread := rec.wholeView()
	own, err := rec.standing()
	if errors.Join(unread, err) != nil || view.Definition == nil || view.Definition.IsWitness(rec.Name()) {
		return nil
	}
	f := &Forcing{m: rec, view: view, volumes: map[string]bool{}}
	for _, r := range view.Definition.FormattedRepositories() {
		f.lost = append(f.lost, r.Name)
	}
	out, best, began := &api.Standstill{Lost: f.lost, Lacks: rec.lacking(view.Definition.Node(rec.Name()))}, own, rec.Now()
	said := f.askMembers(ctx)
	for _, a := range said {
		switch {
		case member.IsRepository(a.node):
		case a.s == nil:
			f.dead = append(f.dead, a.node)
		default:
			if out.Answering = append(out.Answering, a.node); a.s.Leader != "" {
				out.Led = a.node
			}
			if a.s.after(best) || out.Ahead != "" && view.Definition.IsWitness(out.Ahead) && !best.after(*a.s) {
				out.Ahead, best = a.node, *a.s
			}
		}
	}
	if err := cmp.Or(f.checkStandings(said, own, began), f.checkVotes(ctx), f.checkHere(ctx)); err != nil {
		out.Refused = err.Error()
	}
	return out
}

// lacking returns a node's addresses if the machine has none of them, as after a move to another network.
func (rec *Recovery) lacking(n *cluster.Node) (list []string) {
	if n == nil || rec.needs.Addresses == nil {
		return nil
	}
	own := rec.needs.Addresses()
	for _, text := range n.Addresses {
		text, _, _ = strings.Cut(text, "/")
		a, err := netip.ParseAddr(text)
		if err != nil || a.IsLoopback() || own == nil || slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == a }) {
			return nil
		}
		list = append(list, text)
	}
	slices.Sort(list)
	return list
}
