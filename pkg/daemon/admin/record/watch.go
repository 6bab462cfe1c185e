package record

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/evidence"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	// catchUp is how long a view is not trusted after a gap: the log may still be replaying what this node has missed.
	catchUp = time.Second
	// slack allows for the time that news takes, and for small differences between clocks.
	slack = 2 * time.Second
	// mergeAfter is the time from the end of a gap until the others are asked. By then they have recorded all of it.
	mergeAfter = 5 * time.Second
)

// A watch is what the recorder remembers between two looks.
type watch struct {
	// When it last looked, last knew its view to be current, began to record after a gap, and saw the clock jump.
	looked, known, resumed, jumped availability.Moment
	current                        availability.Moment // since when the view is current; 0 if it is not
	recording                      bool
	// The newest time without a leader. leaderFound is 0 while it lasts.
	leader                  string
	leaderLost, leaderFound availability.Moment
	firstLeader             availability.Moment // when one was heard again after a gap
	trust                   availability.Trust  // of what the log says on this node
	forsaken                lease.Instant       // see Needs
	// When all other nodes, and when the leader, are asked for their records; 0 if that is not due.
	mergeAt, followAt availability.Moment

	version, index, event uint64                   // of the last sample
	groups                map[string]status.Served // likewise
	living                map[string]uint64        // likewise: the incarnations of the nodes that were alive
	quiet                 map[string]quiet
	failed                map[string]time.Time // by application: the failure that the record has
}

// A quiet is the newest pause of a node. If it boots within its tolerance, it is heard again before it is missed.
type quiet struct{ from, to availability.Moment }

// look adds the present to the record.
func (r *Recorder) look(ctx context.Context) {
	// Whatever vouches for the view is read first, so that it cannot vouch for an older one.
	version, local, led := r.needs.Board.Version(), r.needs.Board.Local(), r.Term()
	view, w := r.View(), &r.watch
	if view.Definition == nil {
		return
	}
	age, trust := r.Wall().Sub(local.Contact), availability.Led
	if led != nil && led.Ready() && r.Leader() != "" { // a term outlasts the silence of its majority
		if trust = availability.Leading; age > r.StaleAfter() { // without a deadman it gets no grants
			age = 0
		}
	}
	current := age <= r.StaleAfter() && r.Incarnation(view) != 0
	forsaken := r.needs.Forsaken(view)
	r.mu.Lock()
	breaks := w.recording && !current
	news := version != w.version || view.Index != w.index || current != w.recording || trust != w.trust || forsaken != w.forsaken
	r.mu.Unlock()
	var groups map[string]status.Served
	if news || !current && age < 2*r.StaleAfter()+slack { // this node's own groups are about to stop
		groups = r.needs.Board.Served(view)
	}
	stale := time.Now()
	clientsGet := api.SpanOutage
	if breaks && len(local.LostNetworks) == 0 {
		if yes, asked := r.needs.Reached(ctx); yes {
			clientsGet = api.SpanOnline
		} else if !asked {
			clientsGet = api.SpanUnknown
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.Save(saveName, r.save)
	now := r.now()
	if w.looked != 0 && now.Sub(w.looked) > r.StaleAfter()+lookEvery {
		r.breakOff(r.signOfLife()+1, availability.Fact{Step: api.PhaseOff, Why: "the daemons stood still"})
	}
	w.looked, w.trust, w.forsaken = now, trust, forsaken
	r.followNodes(view, local, now)
	if !current {
		r.alone(groups, now.Add(-time.Since(stale)), clientsGet)
		w.version, w.index = version, view.Index
		return
	}
	if w.current = cmp.Or(w.current, now); !w.recording && (groups == nil || now.Sub(w.current) < catchUp) {
		return
	}
	if w.known = max(w.known, now.Add(-max(age, 0))); view.Index != w.index || !w.recording {
		w.known = now
	}
	if !w.recording {
		r.resume(view, now)
	}
	if groups != nil {
		r.sample(view, groups, now)
		w.version, w.index = version, view.Index
	}
	r.noteFailures(local, now)
	if w.mergeAt != 0 && now >= w.mergeAt {
		w.mergeAt = 0
		r.Go(r.merge)
	}
	if leader := w.leader; w.followAt != 0 && now >= w.followAt {
		if w.followAt = 0; leader != r.Name() {
			r.Go(func(ctx context.Context) { r.mergeFrom(ctx, leader) })
		}
	}
}

// signOfLife returns until when the newest points are known to hold.
func (r *Recorder) signOfLife() availability.Moment {
	if r.watch.recording {
		return r.watch.known
	}
	return r.watch.looked
}

// breakOff begins a gap.
func (r *Recorder) breakOff(at availability.Moment, why availability.Fact) {
	for _, group := range r.record.Groups() {
		if p, _ := r.record.At(group, availability.Forever); p.State != availability.Deleted && !p.InOrder {
			r.record.Set(group, availability.Point{At: max(at, p.At+1), Fact: why})
		}
	}
	r.watch.recording, r.watch.current, r.watch.groups = false, 0, nil
}

// alone records a time without news from a leader. This node knows only which groups it still runs, and whether its
// network answers. If that does not, it is probably the one that is cut off, also from the clients. clientsGet is
// what follows from that for a group that it runs.
func (r *Recorder) alone(groups map[string]status.Served, now availability.Moment, clientsGet api.SpanState) {
	w := &r.watch
	if w.current = 0; groups == nil {
		return
	}
	gap := availability.Fact{Step: api.PhaseNoQuorum, Why: "the cluster had no quorum"}
	if unheard := r.needs.Board.Unheard(); len(unheard) > 0 {
		gap.Why += ": " + r.Name() + " did not hear " + phrase.And(unheard)
	}
	for group, s := range groups {
		p, ok := r.record.At(group, availability.Forever)
		from, own := now, (p.State == api.SpanOnline || p.State == api.SpanUnknown && p.Trust == availability.Alone) && slices.Contains(strings.Split(p.Nodes, ","), r.Name())
		if w.recording {
			if from, own = max(w.known, p.At+1), own && clientsGet != api.SpanOutage; own {
				p.At, p.Trust, p.Nodes, from = from, availability.Alone, r.Name(), max(now, from+1)
				if clientsGet == api.SpanUnknown {
					p.State, p.Why = clientsGet, r.Name()+" heard no leader, and has no gateway or probe target to ask"
				}
				r.record.Set(group, p)
			}
		}
		switch before, _ := r.record.At(group, p.At-1); {
		case !ok, own && s.Here:
		case s.Left && (before.State != api.SpanOutage || before.Trust != availability.Alone):
			// The log may never tell of this stop, and then the gap would seem to have interrupted nothing.
			stop := availability.Point{At: max(from, p.At+1), Fact: gap}
			stop.State, stop.Trust = api.SpanOutage, availability.Alone
			r.record.Set(group, stop)
			r.record.Set(group, availability.Point{At: stop.At + 1, Fact: gap})
		case p.Step != api.PhaseNoQuorum:
			r.record.Set(group, availability.Point{At: max(from, p.At+1), Fact: gap})
		case p.Trust == availability.Unseen && len(gap.Why) > len(p.Why): // more nodes are missed by now
			r.record.Set(group, availability.Point{At: p.At, Fact: gap})
		}
	}
	w.recording, w.groups = false, nil
}

// resume ends a gap. A leader would have recorded this node's absence, so a gap without events had none.
func (r *Recorder) resume(view *state.State, now availability.Moment) {
	w := &r.watch
	since, events := w.jumped, view.Events(0)
	for i, e := range events {
		at := availability.MomentOf(e.At)
		if missed := e.ID > w.event && at < cmp.Or(w.firstLeader, now).Add(-slack); missed || i == 0 && e.ID > w.event+1 {
			since = max(since, at.Add(-slack))
		}
	}
	r.record.NobodyLed(since)
	w.recording, w.resumed, w.mergeAt = true, now, now.Add(mergeAfter)
}

// followNodes notes when the leader and the other nodes were away.
func (r *Recorder) followNodes(view *state.State, local *status.Local, now availability.Moment) {
	w := &r.watch
	if leader := r.Leader(); leader != w.leader {
		if w.leaderLost = now; local.LeaderMissed != 0 && (w.leader == "" || r.Now().Sub(local.LeaderMissed) < r.StaleAfter()) {
			w.leaderLost = now.Add(-r.Now().Sub(local.LeaderMissed))
		}
		if w.leader, w.leaderFound = leader, now; leader == "" {
			w.leaderFound = 0
		}
	}
	if w.recording || w.leader == "" && now.Sub(w.leaderLost) > r.StaleAfter() {
		w.firstLeader = 0
	} else if w.leader != "" {
		w.firstLeader = cmp.Or(w.firstLeader, now)
	}
	if w.quiet == nil {
		w.quiet = map[string]quiet{}
	}
	r.Detector(func(d *detector.Detector) {
		for node := range view.Nodes {
			if silent, ok := d.Silent(node, r.Now()); ok && silent > slack {
				w.quiet[node] = quiet{now.Add(-silent), now}
			}
		}
	})
}

// sample records the groups that have changed.
func (r *Recorder) sample(view *state.State, groups map[string]status.Served, now availability.Moment) {
	w := &r.watch
	for group, s := range groups {
		unseen := w.forsaken != 0 && s.State == api.SpanOnline && s.Nodes == r.Name()
		if s.Trust = w.trust; unseen {
			s.State, s.Trust, s.Why = api.SpanUnknown, availability.Witnessed, "neither another node nor the gateway or probe target answered "+r.Name()
		}
		groups[group] = s
		before, watched := w.groups[group]
		last, _ := r.record.At(group, availability.Forever)
		p := availability.Point{At: max(now, last.At), Generation: availability.Generation(view.Group(group).Generation), Fact: s.Fact}
		if watched && before.Fact == s.Fact && last.Generation == p.Generation {
			continue
		}
		if w.trust != availability.Leading {
			w.followAt = cmp.Or(w.followAt, now.Add(mergeAfter))
		}
		if before.State == api.SpanOnline && last.State == api.SpanOnline {
			if last.At = r.record.Since(group); unseen {
				p.At = max(now.Add(-r.Now().Sub(w.forsaken)), last.At+1)
			}
		}
		holder, _, _ := strings.Cut(before.Nodes, ",")
		i, n := view.Instance(group, holder), view.Node(holder)
		gone := n != nil && (!i.Held || availability.Generation(i.Generation) != last.Generation)
		died := gone && s.State != api.SpanOnline && w.living[holder] != 0 && (n.Incarnation != w.living[holder] || n.Dead != nil && n.Dead.Kind != state.ProofCleanStop)
		if before.State == api.SpanOnline && (died || s.State == api.SpanSilent) {
			r.fellSilent(group, holder, last, now)
			if p.At = max(p.At, last.At+2); s.State == api.SpanSilent {
				continue
			}
			before.State, p.At = api.SpanSilent, p.At+1
		}
		if before.State == api.SpanSilent && gone {
			p.Proof = api.ProofReleased
			if n.Dead != nil {
				p.Proof = string(n.Dead.Kind)
			} else if n.Incarnation != i.Incarnation || n.Lost == nil && view.Group(group).Unreleased != "" {
				p.Proof = string(state.ProofBoot)
			}
		} else if last.At == p.At {
			p.Proof = last.Proof
		}
		if before.State == api.SpanOnline && s.Late {
			r.record.Set(group, noticing(max(now.Add(-evidence.Tolerated), last.At+1), last, s.Why, w.trust))
			p.At = max(p.At, last.At+2)
		}
		r.record.Set(group, p)
	}
	for _, group := range r.record.Groups() {
		if _, defined := groups[group]; !defined {
			r.record.Set(group, availability.Point{At: now, State: availability.Deleted, Trust: availability.Led})
		}
	}
	living := map[string]uint64{}
	for name, n := range view.Nodes {
		if n.Alive() {
			if living[name] = n.Incarnation; w.living[name] != n.Incarnation {
				w.mergeAt = now.Add(mergeAfter)
			}
		}
	}
	for _, e := range view.Events(w.event + 1) {
		if availability.Tells(e.Name) {
			r.unsaved.events = append(r.unsaved.events, status.EventOf(&e))
		}
	}
	w.groups, w.living, w.event = groups, living, view.LastEvent()
}

func noticing(at availability.Moment, online availability.Point, why string, trust availability.Trust) availability.Point {
	online.At, online.State, online.Step, online.Why, online.Trust, online.Proof = at, api.SpanOutage, api.PhaseNoticing, why, trust, ""
	return online
}

// fellSilent records the first phases of a takeover, which have ended before the log shows anything.
func (r *Recorder) fellSilent(group, node string, online availability.Point, now availability.Moment) {
	w, limit := &r.watch, r.Params().Silence
	if before, _ := r.record.At(group, online.At-1); before.State == api.SpanSilent && now.Sub(online.At) < limit+slack {
		before.At = online.At // what was heard meanwhile was its next boot
		r.record.Set(group, before)
		return
	}
	noticed, elected, heard, watched := now, now, w.resumed, now
	r.Detector(func(d *detector.Detector) {
		if silent, ok := d.Silent(node, r.Now()); ok {
			heard = now.Add(-silent)
		}
		if d.Leading() {
			watched = now.Add(-d.WithoutRequest(node, r.Now()))
		}
	})
	if w.leaderLost != 0 && now.Sub(w.leaderFound) < limit+slack && w.leaderFound >= heard {
		noticed, elected = w.leaderLost, w.leaderFound
	}
	earliest := noticed.Add(-limit - lookEvery/2) // followers seldom hear each other, but the leader has waited for that long
	if q := w.quiet[node]; heard > q.to && now.Sub(q.to) < limit && q.to.Sub(q.from) < limit {
		heard, earliest = q.from, q.from
	}
	if heard = max(heard, earliest, online.At+1); heard.Sub(w.resumed) < slack && online.At <= w.resumed { // the log was not up to date yet
		heard = w.resumed
	}
	if watched = max(watched, online.At+1); heard.Sub(watched) > 2*slack { // its machine answered, so the leader has waited
		r.record.Set(group, availability.Point{At: watched, Generation: online.Generation,
			State: api.SpanUnknown, Trust: w.trust, Nodes: node, Why: "the daemon of " + node + " did not watch it"})
	}
	p := availability.Point{At: heard, Generation: online.Generation, Fact: status.Silence(node)}
	for _, next := range []struct {
		step api.PhaseName
		end  availability.Moment
	}{{api.PhaseNoticing, noticed}, {api.PhaseElection, elected}, {api.PhaseProof, now}} {
		p.Step, p.Trust = next.step, w.trust
		r.record.Set(group, p)
		p.At = max(p.At, next.end)
	}
}

// noteFailures lets an outage begin with the first question that its application did not answer. Only its node knows that.
func (r *Recorder) noteFailures(local *status.Local, now availability.Moment) {
	w := &r.watch
	for name, app := range local.Apps {
		if app.FailedAt.Equal(w.failed[name]) || app.FailedAt.IsZero() {
			continue
		}
		at := now.Add(-time.Since(app.FailedAt))
		online, _ := r.record.At(app.Group, at)
		p, lapsed := noticing(at, online, "", availability.Witnessed), !app.WellAt.IsZero()
		if lapsed && online.State == api.SpanOnline && r.record.Since(app.Group) <= at {
			p.Why = "the application " + name + " did not answer its monitor on " + r.Name() + ", and recovered before that counted as a failure"
			r.record.Merge(app.Group, []availability.Point{p}, now.Add(-time.Since(app.WellAt)))
		}
		if lapsed || r.record.Advance(app.Group, p) || app.State != api.AppFailed {
			if w.failed == nil {
				w.failed = map[string]time.Time{}
			}
			w.failed[name] = app.FailedAt
		}
	}
}
