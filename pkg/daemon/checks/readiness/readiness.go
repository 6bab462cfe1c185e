// Package readiness checks whether this node could take over the groups for which it is a standby, and whether one of
// their applications runs here although another node holds the group. It checks continuously and raises concerns.
// Verifications and changes of the definition use the same Checker. It starts and stops nothing itself.
package readiness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	source = "readiness"

	roundEvery = 8 * time.Second
	// fullRound is the number of resources up to which rounds are roundEvery apart. With more, the pause grows, so
	// that the checks take the same share of the processor.
	fullRound = 200
	settle    = 500 * time.Millisecond // between a change in the cluster and the round that it causes
	// grace is how long a check may take to return after its timeout. After that it counts as stuck in the kernel.
	grace = 5 * time.Second
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Executors executor.Registry
	// Disks reads devices. With the zero value, no disks are compared.
	Disks Disks
	// AIX means that checking an address or a disk takes a command, so it is done less often.
	AIX bool
	// Identity is a path that exists for as long as this node belongs to its cluster. If it is empty, no start is guarded.
	Identity string
	// FoundRunning requests the stop of a resource that runs here although another node holds its group. It must
	// not block.
	FoundRunning func(r executor.Resource, detail string, seen lease.Instant)
}

// Readiness is the part of the daemon that checks this node. Quick checks (quick.go), slow ones (slow.go) and the
// comparison of volume groups (layout.go) each have a goroutine, so that a slow agent does not hide a missing disk.
type Readiness struct {
	*member.Member
	needs Needs
	disks identities
	stuck sync.Map // the checks that have not returned, by name

	checker atomic.Pointer[Checker] // the newest of any lane

	guardsFail bool // only the quick lane uses it

	mu        sync.Mutex
	findings  map[string][]Finding // by the lane that found them
	sightings map[key]sighting
}

// A key names a resource.
type key struct {
	group string
	kind  executor.Kind
	name  string
}

func keyOf(r executor.Resource) key { return key{r.Group, r.Kind, r.Name} }

// New returns a Readiness. It checks nothing before Start.
func New(own *member.Member, needs Needs) *Readiness {
	m := &Readiness{Member: own, needs: needs, findings: map[string][]Finding{}, sightings: map[key]sighting{},
		disks: identities{here: map[string]reading{}}}
	member.Serve(own, rpcProbe, m.serveProbe)
	if m.layoutReader() != nil {
		member.Serve(own, rpcLayout, m.serveLayout)
	}
	return m
}

// Start starts the checks.
func (rd *Readiness) Start() {
	slow := &slowChecks{m: rd, known: map[key]slowResult{}}
	rd.Go(func(ctx context.Context) { rd.repeat(ctx, "quick", rd.quickRound) })
	rd.Go(func(ctx context.Context) { rd.repeat(ctx, "slow", slow.round) })
	layouts := &layoutChecks{m: rd}
	rd.Go(func(ctx context.Context) { rd.repeat(ctx, layoutLane, layouts.round) })
}

// repeat runs a round of checks regularly, and soon after the definition or the place of a group has changed.
func (rd *Readiness) repeat(ctx context.Context, lane string, round func(context.Context, *Checker, *state.State) []Finding) {
	var c *Checker
	var made lease.Instant
	var version uint64
	for ctx.Err() == nil {
		view, pause := rd.View(), roundEvery
		if d := view.Definition; d != nil && d.Node(rd.Name()) != nil {
			if c == nil || version != view.DefinitionVersion || rd.Now().Sub(made) > time.Minute { // to reread the system's table
				// Nothing counts as running, so that no check touches a file system that is about to be unmounted.
				fresh, err := bounded(ctx, rd, lane, quickLimit, func(ctx context.Context) *Checker {
					return NewChecker(ctx, d, rd.Name(), rd.needs.Executors, nil)
				})
				if err == nil {
					c, made, version = fresh, rd.Now(), view.DefinitionVersion
					rd.checker.Store(c)
				}
			}
			if c != nil {
				if found := round(ctx, c, view); ctx.Err() == nil {
					rd.report(lane, found)
				}
				pause = max(pause, roundEvery*time.Duration(len(c.items))/fullRound)
			}
		}
		rd.wait(ctx, view, pause)
	}
}

// wait returns after the pause, or when this node's role in the cluster no longer matches view.
func (rd *Readiness) wait(ctx context.Context, view *state.State, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	before := rd.roles(view)
	for ctx.Err() == nil {
		news, now := rd.News(), rd.View()
		changed := now.DefinitionVersion != view.DefinitionVersion || !maps.Equal(before, rd.roles(now)) ||
			rd.ableSince(now) != rd.ableSince(view)
		if !changed {
			select {
			case <-news:
			case <-ctx.Done():
			}
		}
		select {
		case <-time.After(settle):
		case <-ctx.Done():
		}
		if changed {
			return
		}
	}
}

// ableSince changes when this node's services start or a network returns. A fallback may follow, and must not rely on
// checks from before the maintenance.
func (rd *Readiness) ableSince(view *state.State) uint64 {
	if n := view.Node(rd.Name()); n != nil {
		return n.AbleSince
	}
	return 0
}

// roles returns the state of each group on this node.
func (rd *Readiness) roles(view *state.State) map[string]state.InstanceState {
	roles := map[string]state.InstanceState{}
	for name := range view.Groups {
		if i := view.Instance(name, rd.Name()); i.Held {
			roles[name] = i.State
		}
	}
	return roles
}

// report replaces the findings of one lane, and raises the concerns of all.
func (rd *Readiness) report(lane string, found []Finding) {
	rd.mu.Lock()
	defer rd.mu.Unlock()
	rd.findings[lane] = found
	view := rd.View()
	list := rd.reconcileStrays(view)
	for _, f := range slices.Concat(rd.findings["quick"], rd.findings["slow"], rd.findings[layoutLane]) {
		held := view.Instance(f.Resource.Group, rd.Name()).Held
		c, shown := f.concern(rd.Name(), held)
		if shown && (held || f.Kind != NotMonitored) && !f.Waived(view.Definition, rd.Name(), rd.Wall()) && !slices.ContainsFunc(list, c.Is) {
			list = append(list, c)
		}
	}
	if len(rd.findings) == 3 || len(list) > 0 { // until all lanes have reported, the earlier daemon's concerns stand
		rd.Concerns.Raise(source, concern.Tidy(list))
	}
}

// bounded runs a check with a timeout. A check that is stuck, for example on a dead NFS server, is abandoned and not
// started again until it returns.
func bounded[T any](ctx context.Context, m *Readiness, name string, limit time.Duration, check func(context.Context) T) (T, error) {
	var none T
	stuck := func() error { return fmt.Errorf("the check of %s %w", name, executor.ErrTimeout) }
	if _, busy := m.stuck.LoadOrStore(name, true); busy {
		return none, stuck()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := make(chan T, 1)
	go func() {
		result := check(ctx)
		m.stuck.Delete(name)
		done <- result
	}()
	select {
	case result := <-done:
		return result, nil
	case <-ctx.Done():
	}
	select {
	case result := <-done:
		return result, nil
	case <-time.After(grace):
		return none, stuck()
	}
}
