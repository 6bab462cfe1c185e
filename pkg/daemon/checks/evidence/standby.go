package evidence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	compareEvery = 8 * time.Second
	// A group with a new fault is compared more often, so that the warning comes soon and ends soon after the repair.
	compareSoon, soonFor = 2 * time.Second, 2 * time.Minute
	// A certain fault is seen twice. Any other may be the first half of a change on both nodes.
	certainAfter, likelyAfter = time.Second, 15 * time.Second
)

// standby is the state of the goroutine that compares this node with the holders.
type standby struct {
	*Evidence
	groups map[string]*watched
	full   time.Time // when all groups were last compared, or those whose turn it was
	// mute has the holders that have not answered in this round.
	mute map[string]error
	// shut has, by group, the ports that this node's rules close, with what the holder's rules did.
	shut     map[string]map[uint16]drift.Treatment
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
	ahead           []drift.Load       // what only this node has loaded
	last            *drift.Description // of the last comparison
	idle            int64              // when this node first compared itself with this run, by the clock of its files
	clockAhead      int64              // how far that clock is ahead of the holder's
	untold          bool               // the holder has yet to get this node's records
	assisted        map[string]answerOf
}

func (s *standby) round(ctx context.Context, view *state.State, due scope) (pause time.Duration, waits bool) {
	d := view.Definition
	s.acceptance.inherit(d)
	s.mute = map[string]error{}
	maps.DeleteFunc(s.groups, func(name string, _ *watched) bool { return d.Group(name) == nil })
	maps.DeleteFunc(s.shut, func(name string, _ map[uint16]drift.Treatment) bool { return d.Group(name) == nil })
	sight, ordered := s.sight(ctx, d), s.takeOrders()
	all := ordered || due.all && time.Since(s.full) >= compareEvery-compareSoon/2
	if all || due.turn {
		s.full = time.Now()
	}
	standing, shut, drifted, soon := map[string]*watched{}, map[string]bool{}, map[string]bool{}, false
	for i := range d.ResourceGroups {
		g, k := &d.ResourceGroups[i], key{api.FactStandby, d.ResourceGroups[i].Name}
		holder, inst := view.Group(g.Name).Holder()
		switch w := s.groups[g.Name]; {
		case g.Concurrent() || !g.Has(s.Name()):
		case holder == s.Name():
			delete(s.groups, g.Name)
			drifted[g.Name], shut[g.Name] = s.runsWithOtherFiles(view, g.Name), atRest(view, g.Name, holder) && s.stillShut(ctx, g.Name)
		case inst == nil || !atRest(view, g.Name, holder): // a move mends no file
			drifted[g.Name] = !view.Group(g.Name).Offline && len(s.acceptance.drifted(g.Name)) > 0 && s.isYoung(k)
		default:
			if w == nil || w.holder != holder || w.generation != inst.Generation {
				w = &watched{holder: holder, generation: inst.Generation, assisted: map[string]answerOf{}}
				s.groups[g.Name] = w
			}
			if standing[g.Name] = w; all || due.some[g.Name] || w.Version == 0 || w.untold || s.unsettled(k, soonFor) {
				waits = s.compare(sight, d, g.Name, w, ordered) || waits
			}
			soon = soon || w.untold || s.unsettled(k, soonFor)
		}
	}
	s.keepOnly(api.FactStandby, func(group string) bool {
		return standing[group] != nil || drifted[group] || s.restartsWithSyntaxError(view, group)
	})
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
func (s *standby) compare(sight *sight, d *cluster.Definition, group string, w *watched, now bool) (waits bool) {
	k := key{api.FactStandby, group}
	fresh := w.variablesDiffer && s.unsettled(k, soonFor)
	pair, _ := s.acceptance.pair(group, w.holder)
	sent := drift.FileTime()
	a, err := ask[answer](sight.ctx, s, w.holder, rpcDescribe, question{Group: group, Version: w.Version, Fresh: fresh, Now: now, Loaded: w.ahead, Pair: pair})
	w.untold = false
	holder, _ := s.View().Group(group).Holder()
	switch w.current = err == nil && a.Version != 0 && holder == w.holder; {
	case holder != w.holder: // the answer has outlasted a takeover, so its times would be judged by the wrong start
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
	s.learnLikenesses(d, group, a.Likenesses)
	w.clockAhead = sent - a.Asked // the question's way makes it too small, so a change here never seems older than it is
	if w.answer = a; a.Description == nil {
		w.Version = 0
		return true
	}
	f := fact{holder: w.holder, text: summary(a.Description, w.holder), unchecked: slices.Clone(a.Description.Unchecked)}
	c := s.compareFiles(sight, w, fresh, &f)
	if sight.failed(k) {
		return false
	}
	before, isAccepted := s.acceptance.accepted(group, w.holder), s.acceptance.settle(group, w.holder, a.Accepted)
	c.Found = slices.Concat(c.Found, s.takenPorts(d, group, a.Ports), s.lackingPorts(d, group, w), s.twins(sight.ctx, w))
	f.findings = s.judge(group, w, &c, func(x drift.Difference) bool {
		return isAccepted(x.ID) && (x.Weight <= drift.Likely || slices.Contains(before, x.ID)) || slices.Contains(before, x.OldID) || slices.Contains(a.Accepted, x.OldID)
	})
	s.addOthers(sight, d, group, w, &c, &f)
	var accepted []string
	for i := range f.findings {
		x := &f.findings[i]
		if x.accepted = x.accepted || x.id == "" && slices.Contains(before, x.identity()); x.accepted {
			accepted = append(accepted, x.identity())
		}
	}
	if f.text == "" && len(f.unchecked) == 0 {
		f.unchecked = []string{"what it uses: it has no program, script or disk of its own"}
	}
	if sight.err == nil && !a.Description.Starting { // until then, some of its files may be missing
		s.acceptance.keepAccepted(group, w.holder, before, accepted)
	}
	sight.conclude(k, f)
	return false
}

// compareFiles has the child compare this node with the holder's description.
func (s *standby) compareFiles(sight *sight, w *watched, fresh bool, f *fact) drift.Compared {
	var names []string
	for _, v := range w.Description.Variables {
		names = append(names, v.Name)
	}
	values, err := sight.valuesOf(names, fresh)
	if err != nil {
		f.unchecked = append(f.unchecked, "the variables of systemd: "+err.Error())
	}
	c := see(sight, drift.Compare, drift.ToCompare{Description: w.Description, Holder: w.holder, Variables: values})
	f.unchecked, w.variablesDiffer = append(f.unchecked, c.Unchecked...), len(c.Variables) > 0
	return c
}

// addOthers adds the findings that are not about the holder's files.
func (s *standby) addOthers(sight *sight, d *cluster.Definition, group string, w *watched, c *drift.Compared, f *fact) {
	var differing []string
	for i := range f.findings {
		if x := &f.findings[i]; x.file && x.kind != nil && !x.accepted {
			differing = append(differing, x.id)
		}
	}
	for _, name := range c.Variables {
		f.findings = append(f.findings, finding{kind: problem.VariableDiffers, subject: "the variable " + name, patience: likelyAfter,
			fault: "has another value in systemctl show-environment than on " + w.holder})
	}
	w.ahead = sight.compareLoads(group, w.Description.Loads)
	f.findings = slices.Concat(f.findings, sight.missedReloads(d, group), sight.unsavedBinding(serviceAddresses(d, d.Group(group), s.Name()), w.Ports))
	for _, x := range sight.ownFaults(w.Description) {
		if !slices.ContainsFunc(f.findings, func(y finding) bool {
			return y.alarms() && y.subject == x.subject && (y.kind == problem.StandbyDiffers || y.aspect == "login")
		}) {
			f.findings = append(f.findings, x)
		}
	}
	f.findings = append(f.findings, sight.scriptFaults(d, group, w.Gone)...)
	sight.askAsStandby(f, d, group, w, differing)
	s.compareRoutes(sight.ctx, d, group, w.Outlets, f)
}

// isYoung reports whether a fact was seen within the time that a move takes.
func (s *standby) isYoung(k key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.facts[k] != nil && time.Since(s.facts[k].seen) < soonFor
}

func summary(d *drift.Description, holder string) string {
	var parts []string
	for _, part := range []struct {
		n    int
		noun string
	}{{len(d.Files), "file"}, {len(d.Accounts), "account"}, {len(d.Images), "image"}, {len(d.Disks), "disk"}} {
		if part.n > 0 {
			parts = append(parts, phrase.Count(part.n, part.noun))
		}
	}
	configs := 0
	for i := range d.Files {
		if f := &d.Files[i]; f.Role == drift.Config && !f.Optional && f.Digest != "" {
			configs++
		}
	}
	if len(d.Files) > 0 {
		parts[0] += fmt.Sprintf(" (%d by content)", configs)
	}
	return phrase.If(len(parts) > 0, fmt.Sprintf("compared %s with %s", phrase.And(parts), holder))
}

// takenPorts finds the ports that the group could not bind here. A group that would have to leave first may have them.
func (s *standby) takenPorts(d *cluster.Definition, group string, ports []Port) (found []drift.Difference) {
	if !slices.ContainsFunc(ports, func(p Port) bool { return p.Own }) {
		return nil
	}
	listeners, _ := s.listeners() // the holder's looks on this node report it
	yielding := s.portsOfRivals(d, group)
	for _, p := range ports {
		at := slices.IndexFunc(listeners, func(l listener) bool { return p.Own && l.Excludes(p.At) && !slices.Contains(yielding, l.At) })
		subject := subjectOf(p.At.Port())
		if at >= 0 && !slices.ContainsFunc(found, func(d drift.Difference) bool { return d.Subject == subject }) {
			found = append(found, drift.Difference{Subject: subject, Weight: drift.Likely, Aspect: "taken",
				Fault: "is taken by another program, which listens at " + listeners[at].At.String()})
		}
	}
	return found
}

// lackingPorts finds a condition's process that runs here without a port that it has on the holder, as when only one was
// reloaded. If it does not run, the condition says so.
func (s *standby) lackingPorts(d *cluster.Definition, group string, w *watched) (found []drift.Difference) {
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
		found = append(found, drift.Difference{Subject: subjectOf(port), Weight: drift.Likely, Aspect: "closed",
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
