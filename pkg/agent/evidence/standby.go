package evidence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/firewall"
	"github.com/holdfast-ha/holdfast/pkg/footprint"
	"github.com/holdfast-ha/holdfast/pkg/internal/phrase"
	"github.com/holdfast-ha/holdfast/pkg/peer"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

const (
	compareEvery = 8 * time.Second
	// A group with a new fault is compared more often, so that the warning comes soon and ends soon after the repair.
	compareSoon, soonFor = 2 * time.Second, 2 * time.Minute
	// A certain fault is seen twice. Any other may be the first half of a change on both nodes.
	certainAfter, likelyAfter = time.Second, 15 * time.Second
	// A group that has come here may take this long to open the ports that it had before.
	provenWithin = 5 * time.Minute
)

// standby is the state of the goroutine that compares this node with the holders.
type standby struct {
	*Evidence
	groups map[string]*watched
	full   time.Time // when all groups were last compared
	// mute has the holders that have not answered in this round.
	mute map[string]error
	// shut has, by group, the ports that this node's rules close, with what the holder's rules did.
	shut     map[string]map[uint16]firewall.Treatment
	commands commandLines
	orders   []chan struct{} // see compareNow
}

// ask waits only once in a round for a holder that does not answer. It may have died, with many groups.
func ask[A, Q any](ctx context.Context, s *standby, holder, method string, q Q) (a A, err error) {
	if err = s.mute[holder]; err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if a, err = member.Ask[A](ctx, s.Member, holder, method, q); errors.Is(err, peer.ErrUnreachable) || ctx.Err() != nil {
		s.mute[holder] = err
	}
	return a, err
}

// watched is a group as its holder has described it last.
type watched struct {
	holder     string
	generation uint64
	answer
	current         bool // the holder has answered in this round
	variablesDiffer bool
	reach           reach
	ahead           []footprint.Load // what only this node has loaded
	came            time.Time        // when this node was first seen to run it
}

func (s *standby) round(ctx context.Context, view *state.State) (pause time.Duration, waits bool) {
	d := view.Definition
	s.acceptance.inherit(d)
	s.mute = map[string]error{}
	maps.DeleteFunc(s.groups, func(name string, _ *watched) bool { return d.Group(name) == nil })
	maps.DeleteFunc(s.shut, func(name string, _ map[uint16]firewall.Treatment) bool { return d.Group(name) == nil })
	look := sync.OnceValue(func() *footprint.Look { return s.look(ctx, d) })
	all := s.takeOrders() || time.Since(s.full) >= compareEvery-compareSoon/2
	if all {
		s.full = time.Now()
	}
	standing, shut, soon := map[string]*watched{}, map[string]bool{}, false
	for i := range d.ResourceGroups {
		g, k := &d.ResourceGroups[i], key{api.FactStandby, d.ResourceGroups[i].Name}
		holder, inst := view.Group(g.Name).Holder()
		switch w := s.groups[g.Name]; {
		case g.Concurrent() || !g.Has(s.Name()) || inst == nil || !atRest(view, g.Name, holder):
		case holder == s.Name():
			soon = w != nil && !s.prove(ctx, look, g.Name, w) || soon
			shut[g.Name] = s.stillShut(ctx, g.Name)
		default:
			if w == nil || w.holder != holder || w.generation != inst.Generation {
				w = &watched{holder: holder, generation: inst.Generation}
				s.groups[g.Name] = w
			}
			if standing[g.Name] = w; all || w.Version == 0 || s.unsettled(k, soonFor) {
				waits = s.compare(ctx, look, d, g.Name, w) || waits
			}
			soon = soon || s.unsettled(k, soonFor)
		}
	}
	s.keepOnly(api.FactStandby, func(group string) bool { return standing[group] != nil || s.restartsWithSyntaxError(view, group) })
	s.keepOnly(api.FactReachable, func(group string) bool { // the caller holds the lock
		return shut[group] || standing[group] != nil && s.facts[key{api.FactReachable, group}].holder != s.Name()
	})
	if s.raise(); !waits {
		s.answerOrders()
	}
	if s.knock(ctx, d, standing) || soon || waits {
		return compareSoon, waits
	}
	return max(compareSoon, compareEvery-time.Since(s.full)), false
}

// compare asks the holder, and compares this node with its answer. waits means that the holder has not looked yet.
func (s *standby) compare(ctx context.Context, look func() *footprint.Look, d *cluster.Definition, group string, w *watched) (waits bool) {
	k := key{api.FactStandby, group}
	fresh := w.variablesDiffer && s.unsettled(k, soonFor)
	a, err := ask[answer](ctx, s, w.holder, rpcDescribe, question{Group: group, Version: w.Version, Fresh: fresh, Loaded: w.ahead})
	switch w.current = err == nil && a.Version != 0; {
	case errors.Is(err, peer.ErrUnknownMethod):
		s.fail(k, "what it uses on "+w.holder+": "+olderDaemon, true)
		return false
	case err != nil:
		s.fail(k, "what it uses on "+w.holder+" now: "+member.PlainCause(err), errors.Is(err, peer.ErrUnreachable))
		return false
	case !w.current:
		s.fail(k, "what it uses on "+w.holder+", which has not looked yet", false)
		return true
	case a.Description == nil:
		a.Description = w.Description
	}
	s.learnProofs(d, group, a.Proofs)
	if w.answer = a; a.Description == nil {
		w.Version = 0
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	found, unchecked := look().Compare(ctx, a.Description, w.holder)
	found = slices.Concat(found, s.takenPorts(d, group, a.Ports), s.lackingPorts(d, group, w), s.twins(ctx, w))
	accepted := s.acceptance.settle(group, w.holder, acceptable(found), a.Accepted)
	f := fact{holder: w.holder, text: summary(a.Description, w.holder), unchecked: slices.Concat(a.Description.Unchecked, unchecked)}
	for _, diff := range found {
		x := finding{subject: diff.Subject, fault: diff.Fault, patience: likelyAfter, accepted: slices.Contains(accepted, diff.ID), copies: diff.Copies,
			mark: diff.Mark}
		switch {
		case diff.Weight == footprint.Note:
		case diff.Weight == footprint.Certain:
			x.kind, x.patience = cause.StandbyLacks, certainAfter
		case diff.Weight == footprint.WhileItLasts:
			x.kind = cause.StandbyLacks
		case diff.OtherData:
			x.kind = cause.StandbyLoadsOtherData
		case diff.Config:
			x.kind = cause.ConfigDiffers
		default:
			x.kind = cause.StandbyDiffers
		}
		if x.mark == "" && !diff.Config {
			x.mark = markOfLack(diff.Fault, w.holder)
		}
		f.findings = append(f.findings, x)
	}
	s.compareVariables(ctx, look(), w, fresh, &f)
	w.ahead = s.compareLoads(look(), group, a.Description.Loads)
	f.findings = slices.Concat(f.findings, s.missedReloads(look, d, group), unsavedBinding(look, serviceAddresses(d, d.Group(group)), a.Ports))
	for _, x := range s.ownFaults(look, a.Description) {
		if !slices.ContainsFunc(f.findings, func(y finding) bool { return y.alarms() && y.kind == cause.StandbyDiffers && y.subject == x.subject }) {
			f.findings = append(f.findings, x)
		}
	}
	f.findings = append(f.findings, brokenScripts(ctx, look, d, group)...)
	f.findings = append(f.findings, gonePrograms(look, d, group, a.Gone)...)
	s.compareRoutes(ctx, d, group, a.Outlets, &f)
	if f.text == "" && len(f.unchecked) == 0 {
		f.unchecked = []string{"what it uses: it has no program, script or disk of its own"}
	}
	s.set(k, f)
	return false
}

// acceptable lists the differences that a run of the group can show to be harmless.
func acceptable(found []footprint.Difference) (ids []string) {
	for _, d := range found {
		if d.Weight == footprint.Likely && d.ID != "" {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

func summary(d *footprint.Description, holder string) string {
	var parts []string
	for _, part := range []struct {
		n    int
		noun string
	}{{len(d.Files), "file"}, {len(d.Accounts), "account"}, {len(d.Disks), "disk"}} {
		if part.n > 0 {
			parts = append(parts, phrase.Count(part.n, part.noun))
		}
	}
	return phrase.If(len(parts) > 0, fmt.Sprintf("compared %s with %s", phrase.And(parts), holder))
}

// takenPorts finds the ports that the group could not bind here. A group that would have to leave first may have them.
func (s *standby) takenPorts(d *cluster.Definition, group string, ports []Port) (found []footprint.Difference) {
	if !slices.ContainsFunc(ports, func(p Port) bool { return p.Own }) {
		return nil
	}
	listeners, _ := s.listeners() // the holder's looks on this node report it
	yielding := s.portsOfRivals(d, group)
	for _, p := range ports {
		at := slices.IndexFunc(listeners, func(l listener) bool { return p.Own && l.Excludes(p.At) && !slices.Contains(yielding, l.At) })
		subject := subjectOf(p.At.Port())
		if at >= 0 && !slices.ContainsFunc(found, func(d footprint.Difference) bool { return d.Subject == subject }) {
			found = append(found, footprint.Difference{Subject: subject, Weight: footprint.Likely,
				Fault: "is taken by another program, which listens at " + listeners[at].At.String()})
		}
	}
	return found
}

// lackingPorts finds a condition's process that runs here without a port that it has on the holder, as when only one was
// reloaded. If it does not run, the condition says so.
func (s *standby) lackingPorts(d *cluster.Definition, group string, w *watched) (found []footprint.Difference) {
	if s.needs.Census == nil {
		return nil
	}
	absent := func(names ...string) bool {
		pids, _ := s.needs.Census.PIDs(names, time.Now().Add(-compareEvery))
		return len(pids) == 0
	}
	want := publicPorts(slices.DeleteFunc(slices.Clone(w.Ports), func(p Port) bool { return !p.Standing || p.Of != "" && absent(p.Of) }))
	if len(want) == 0 {
		return nil
	}
	listeners, err := s.listeners()
	want = slices.DeleteFunc(want, func(port uint16) bool {
		return err != nil || slices.ContainsFunc(listeners, func(l listener) bool { return l.At.Port() == port })
	})
	for _, name := range d.Group(group).Conditions {
		if c := d.Condition(name); len(want) > 0 && c != nil && len(c.Processes) > 0 && absent(c.Processes...) {
			return nil
		}
	}
	for _, port := range want {
		found = append(found, footprint.Difference{Subject: subjectOf(port), Weight: footprint.Likely,
			Fault: "is not open, unlike on " + w.holder + ": the application may need a reload"})
	}
	return found
}

// portsOfRivals lists the ports of this node's groups that never share a node with the group.
func (s *standby) portsOfRivals(d *cluster.Definition, group string) (out []netip.AddrPort) {
	s.holder.mu.Lock()
	defer s.holder.mu.Unlock()
	for i := range d.Dependencies {
		set := d.Dependencies[i].DifferentNodes
		if set == nil {
			continue
		}
		if names := slices.Concat(set.High, set.Intermediate, set.Low); slices.Contains(names, group) {
			for _, name := range names {
				if h := s.holder.groups[name]; h != nil {
					for _, p := range h.listening {
						out = append(out, p.At)
					}
				}
			}
		}
	}
	return out
}

// prove accepts the differences from the last holder, once the group answers here on all the ports that it had there.
// It reports whether there is nothing left to wait for.
func (s *standby) prove(ctx context.Context, look func() *footprint.Look, group string, w *watched) (done bool) {
	w.came, w.generation = cmp.Or(w.came, time.Now()), 0
	if w.Description == nil || time.Since(w.came) > provenWithin {
		delete(s.groups, group)
		return true
	}
	s.mu.Lock()
	f := s.facts[key{api.FactAnswers, group}]
	s.mu.Unlock()
	s.holder.mu.Lock()
	var here []Port
	if h := s.holder.groups[group]; h != nil {
		here = h.listening
	}
	s.holder.mu.Unlock()
	lacks := func(there Port) bool {
		return there.Public && !slices.ContainsFunc(here, func(p Port) bool { return p.Public && p.At.Port() == there.At.Port() })
	}
	doubts := func(x finding) bool { return x.kind != nil && x.kind.Code != cause.CertificateEnds.Code }
	if f == nil || slices.ContainsFunc(f.findings, doubts) || slices.ContainsFunc(w.Ports, lacks) {
		return false
	}
	found, _ := look().Compare(ctx, w.Description, w.holder)
	ids := acceptable(found)
	s.acceptance.settle(group, w.holder, ids, ids)
	delete(s.groups, group)
	return true
}
