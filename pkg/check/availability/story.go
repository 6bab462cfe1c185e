package availability

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// How far a story looks beyond its outage.
const (
	ChangesBefore = 30 * time.Minute
	signsBefore   = time.Minute
	eventsAfter   = 2 * time.Second
)

// A Story is an outage that waits for the events of its time.
type Story struct {
	api.Outage
	groups, nodes []string  // that took part
	calm          time.Time // since when the group had served
	lost          []string  // the nodes that fell silent, or had the group when the record broke off
}

// Story finds the interruption of a group that is nearest to a moment. With 0 it is the one that goes on, or else the newest
// outage, or else the newest planned interruption.
func (rd *Reading) Story(group string, at Moment) (s Story, ok bool) {
	list := rd.periods(group, nil)
	var first, end int
	best := Forever
	rd.runs(list, func(state api.SpanState, from, to int) {
		open := to == len(list)
		if from == 0 && state != api.SpanOutage || !down(state) && state != api.SpanStopped && (state != Gap || !open) {
			return
		}
		distance := max(list[from].from-at, at-list[to-1].to, 0)
		switch {
		case at != 0:
		case open:
			distance = 0
		case state == api.SpanOutage:
			distance = 1
		default:
			distance = 2
		}
		if distance <= best {
			best, first, end = distance, from, to
		}
	})
	if best == Forever {
		return s, false
	}
	for list[first].state == Gap && first > 0 && list[first-1].fact.State == api.SpanSilent || list[end-1].state == Gap && first > 0 && list[first-1].state == api.SpanOutage {
		first-- // the outage had begun while there was a leader
	}
	from, to := list[first].from, list[end-1].to
	s.Outage = api.Outage{Group: group, State: cmp.Or(list[end-1].state, api.SpanUnknown), From: from.Time(), To: to.Time(), Seconds: seconds(to.Sub(from)), Ongoing: end == len(list)}
	if first > 0 && list[first-1].fact.State == api.SpanOnline {
		s.Before = names(list[first-1].fact.Nodes)
	}
	for i := first - 1; i >= 0 && list[i].state == api.SpanOnline; i-- {
		s.calm = list[i].from.Time()
	}
	for _, span := range rd.record.Read(to, rd.now, rd.now).Spans(group) {
		if span.State != api.SpanOnline {
			s.Later = &span
		}
	}
	if !s.Ongoing && list[end].state == api.SpanOnline {
		s.After = names(list[end].fact.Nodes)
	}
	s.nodes = slices.Clone(s.Before)
	s.follow(rd, group, list, from, to)
	s.Shorter = shorter(s.Steps)
	return s, true
}

// follow adds the steps of a group between two moments. While it waits for a parent, these are the parent's.
func (s *Story) follow(rd *Reading, group string, list []period, from, to Moment) {
	s.groups = append(s.groups, group)
	defer func() { s.nodes = slices.Compact(slices.Sorted(slices.Values(s.nodes))) }()
	for i, p := range list {
		if p.from, p.to = max(p.from, from), min(p.to, to); p.from >= p.to {
			continue
		}
		if p.parent != "" && p.fact.Step != api.PhaseStop && len(s.groups) < maxParents {
			s.cause(s.of(group, p.why()))
			s.follow(rd, p.parent, rd.periods(p.parent, nil), p.from, p.to)
			continue
		}
		step := api.OutageStep{Name: cmp.Or(p.fact.Step, api.PhaseParent), Group: group, Node: p.fact.Nodes, From: p.from.Time(), Seconds: seconds(p.to.Sub(p.from))}
		if step.Name == api.PhaseProof && i+1 < len(list) {
			step.What = list[i+1].fact.Proof
		}
		if next := slices.IndexFunc(list[i:], func(q period) bool { return q.fact.Step != api.PhaseFailed }); step.Name == api.PhaseFailed && next > 0 &&
			(list[i+next].fact.Step == api.PhaseRestart || list[i+next].fact.Step == api.PhaseAnswer) && p.fact.Late {
			step.Name = api.PhaseNoticing // by its monitor
		}
		step.What = stepWords(&step, p.fact)
		s.nodes = append(s.nodes, names(p.fact.Nodes)...)
		switch {
		case p.fact.State == api.SpanSilent:
			s.lost = append(s.lost, names(p.fact.Nodes)...)
		case p.fact.State != Gap || i == 0 || list[i-1].fact.State != api.SpanOnline:
		case list[i-1].fact.Trust == Alone && p.fact.Step == api.PhaseNoQuorum:
			defer s.cause(list[i-1].fact.Nodes + " had to stop " + group + ", because nobody could renew its lease")
		default:
			s.lost = append(s.lost, names(list[i-1].fact.Nodes)...)
		}
		booting := step.Name == api.PhaseNoQuorum && s.hasStep(api.PhaseOff) && p.to.Sub(p.from) < givenUp
		if len(s.Steps) == 0 && (step.Name != api.PhaseAnswer || p.state != api.SpanOutage) || slices.Contains(telling, step.Name) && !booting {
			s.cause(s.of(group, p.fact.Why))
		}
		if n := len(s.Steps) - 1; n >= 0 && s.Steps[n].Name == step.Name && s.Steps[n].Group == group && s.Steps[n].Node == step.Node {
			s.Steps[n].Seconds, s.Steps[n].What = seconds(p.to.Sub(MomentOf(s.Steps[n].From))), step.What
		} else {
			s.Steps = append(s.Steps, step)
		}
	}
}

// maxParents bounds how often a story turns to a parent.
const maxParents = 32

// telling lists the steps whose reason is a cause of its own.
var telling = []api.PhaseName{api.PhaseNoticing, api.PhaseRestart, api.PhaseFailed, api.PhaseNoNode, api.PhaseNoQuorum, api.PhaseOff}

func (s *Story) of(group, why string) string {
	if group == s.Group || why == "" {
		return why
	}
	return group + ": " + why
}

func (s *Story) cause(why string) {
	if why != "" && !slices.Contains(s.Causes, why) {
		s.Causes = append(s.Causes, why)
	}
}

// changes lists the events that tell of an operator's action.
var changes = []string{state.EventConfiguration, state.EventExternalStateChange, state.EventRemote, state.EventUpdateProgress, state.EventNodeDownComplete}

// Alarming reports whether events of a kind are warnings or errors.
func Alarming(kind string) bool {
	h := cluster.FindHappening(kind)
	return h != nil && h.Severity.AtLeast(cluster.SeverityWarning)
}

// Tells reports whether a story could use an event of this kind.
func Tells(kind string) bool {
	return kind == state.EventNodeBoot || slices.Contains(changes, kind) || Alarming(kind)
}

// Tell completes a story with the events around it, oldest first. A later boot may tell how a node ended.
func (s *Story) Tell(events []api.Event) api.Outage {
	o := s.Outage
	o.FirstSign = api.Event{Time: o.From, Sentence: cmp.Or(slices.Concat(s.Causes, []string{"the group stopped"})...)}
	lost := slices.Compact(slices.Sorted(slices.Values(s.lost)))
	for _, e := range events {
		ours := slices.Contains(s.groups, e.Group) || e.Group == "" && (e.Node == "" || slices.Contains(s.nodes, e.Node) || s.hasStep(api.PhaseNoQuorum, api.PhaseNoNode))
		switch at := slices.Index(lost, e.Node); {
		case e.Kind == state.EventNodeBoot:
			if at >= 0 && !e.Time.Before(o.From) {
				s.cause(e.Sentence)
				lost = slices.Delete(lost, at, at+1)
			} else if len(s.lost) == 0 && s.hasStep(api.PhaseNoQuorum, api.PhaseOff) && e.Time.After(o.From) && !e.Time.After(o.To.Add(signsBefore)) {
				s.cause(e.Sentence)
			}
		case e.Time.Before(o.From.Add(-ChangesBefore)) || e.Time.After(o.To.Add(eventsAfter)):
		case slices.Contains(changes, e.Kind):
			if e.Group == "" || ours {
				o.Changes = append(o.Changes, e)
			}
		case ours && Alarming(e.Kind) && e.Kind != state.EventOrderDropped && !e.Time.Before(o.From.Add(-signsBefore)) && e.Time.After(s.calm):
			o.Events = append(o.Events, e)
		}
	}
	if len(o.Events) > 0 && o.From.Sub(o.Events[0].Time) > eventsAfter {
		o.FirstSign = o.Events[0]
	}
	for _, node := range lost {
		s.cause(node + " has not booted since, as far as the cluster knows. Its next boot will tell whether it was reset")
	}
	o.Causes = append([]string{}, s.Causes...)
	return o
}

func (s *Story) hasStep(names ...api.PhaseName) bool {
	return slices.ContainsFunc(s.Steps, func(step api.OutageStep) bool { return slices.Contains(names, step.Name) })
}
