package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A glimpse is what a client of a group got at one of the storm's looks.
type glimpse struct {
	at     time.Time
	served bool
	// unsure means that a monitor fails although its application runs. Nothing but the monitor could tell the cluster. Or
	// the holder cannot tell whether it is cut off, because the gateway is silent or has never answered its daemon.
	unsure bool
	late   time.Duration // how long the cluster may take to notice a change
}

// glimpse notes what the clients get now.
func (s *storm) glimpse() {
	first := s.server(s.setup.groups()[0])
	unsure := slices.ContainsFunc(s.names, func(n string) bool { return s.facts.has(n, opMonitor) && len(s.ledger.holding(n)) > 0 })
	unsure = unsure || s.facts.has("", gatewaySilent) && (s.facts.anywhere(cutOff) || !slices.ContainsFunc(s.names, s.decides))
	unsure = unsure || s.facts.has("", routeWasStolen) && s.facts.has("", apiAway) // see route-changed-unseen
	for _, n := range s.names {
		unsure = s.neverAnswered(n) && len(s.ledger.holding(n)) > 0 || unsure
	}
	late := monitorInterval + time.Second
	if s.facts.anywhere(leaseWasRaised) {
		late = raisedTolerance + longLease
	}
	if s.setup.routed {
		late = max(late, routeCheck+apiTimeout)
	}
	for _, g := range s.setup.groups() {
		s.glimpses[g] = append(s.glimpses[g], glimpse{time.Now(), first != "" && s.server(g) != "", unsure, late})
	}
}

// askRecord is question 8. It is asked when all members are back. Time that the record calls unknown is no mistake.
func (s *storm) askRecord() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	a := s.desk()
	if a == nil {
		return
	}
	line, err := ask(ctx, a, api.CallTimeline, operator, api.Nothing{})
	must(s.t, err)
	for g, list := range s.glimpses {
		spans, agreed := line.Groups[g], list[0].at
		for _, x := range list {
			for len(spans) > 0 && !spans[0].To.After(x.at) {
				spans = spans[1:]
			}
			said := api.SpanUnknown
			if len(spans) > 0 && !spans[0].From.After(x.at) {
				said = spans[0].State
			}
			if x.unsure || !(x.served && said == api.SpanOutage || !x.served && said == api.SpanOnline) {
				agreed = x.at
			} else if x.at.Sub(agreed) > x.late {
				for _, span := range line.Groups[g] {
					s.ledger.say("the record: %.3f to %.3f %s %v %s", span.From.Sub(s.ledger.began).Seconds(), span.To.Sub(s.ledger.began).Seconds(), span.State, span.Nodes, span.Why)
				}
				s.find(falseRecord, g, "from %.1f s on, %s was served: %v, but the record says %s until %.1f s: %s", agreed.Sub(s.ledger.began).Seconds(), g, x.served,
					said, spans[0].To.Sub(s.ledger.began).Seconds(), spans[0].Why)
				break
			}
		}
	}
}

// A hearing says since when the gateway could answer a daemon, and until when.
type hearing struct {
	daemon      *process
	from, until time.Time
}

// neverAnswered reports whether the node is cut off, and its daemon may not have had an answer from the gateway before.
func (s *storm) neverAnswered(node string) bool {
	m, h := s.machines[node], s.hearings[node]
	m.mu.Lock()
	if h.daemon != m.proc {
		h = hearing{daemon: m.proc}
	}
	m.mu.Unlock()
	cut := s.facts.has(node, cutOff)
	if !cut && !s.facts.has("", gatewaySilent) {
		if h.until = time.Now(); h.from.IsZero() {
			h.from = h.until
		}
	}
	s.hearings[node] = h
	return cut && h.until.Sub(h.from) < 3*time.Second // the gateway is asked every 2 s
}
