package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// timeline returns a node's view of a group's history, and a one-line summary in which a gap is a question mark.
func (r *rig) timeline(node, group string) (spans []api.Span, line string) {
	r.t.Helper()
	answer, err := ask(context.Background(), r.machines[node].agent(), api.CallTimeline, operator, api.Nothing{})
	must(r.t, err)
	spans = answer.Groups[group]
	var words []string
	for i, s := range spans {
		if i > 0 && s.From.After(spans[i-1].To) {
			words = append(words, "?")
		}
		if s.State == api.SpanOnline {
			words = append(words, s.Nodes...)
		} else {
			words = append(words, string(s.State))
		}
	}
	if n := len(spans); n > 0 && answer.Until.After(spans[n-1].To) {
		words = append(words, "?")
	}
	return spans, strings.Join(words, " ")
}

func (r *rig) timelineEnds(group, want string, nodes ...string) {
	r.t.Helper()
	for _, node := range nodes {
		if spans, got := r.timeline(node, group); !strings.HasSuffix(got, want) {
			r.t.Errorf("%s says of %s %q, want %q at its end: %+v", node, group, got, want, spans)
		}
	}
}

func TestTimelineSurvivesCrashesAndEventExpiry(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		time.Sleep(10 * time.Second)
		crashed := time.Now()
		r.machines["n1"].crash()
		r.await(time.Minute, "g1 runs on n2", func() bool { return r.holder("g1") == "n2" })
		outage := time.Since(crashed)
		time.Sleep(5 * time.Second)
		spans, _ := r.timeline("n3", "g1")
		if s := spans[len(spans)-2]; s.State != api.SpanOutage || (s.To.Sub(s.From)-outage).Abs() > time.Second {
			t.Errorf("the outage took %v, and the timeline has %+v", outage, s)
		}
		r.recover(time.Minute)
		time.Sleep(10 * time.Second)
		r.timelineEnds("g1", "n1 outage n2", r.names...) // n1 learns that from the others
		r.timelineEnds("g3", "n3", r.names...)

		// Generate enough events to push out those of the crash.
		for i := range 1100 {
			r.do(api.Request{Op: []api.Op{api.OpSuspend, api.OpResume}[i%2], Groups: []string{"g3"}})
		}
		events, err := r.anyAgent().Events(0, 0)
		must(t, err)
		if slices.ContainsFunc(events.Events, func(e api.Event) bool { return e.Kind == "node_dead" }) {
			t.Fatal("the events still have the crash")
		}
		time.Sleep(time.Minute)
		crashed = time.Now()
		for _, n := range r.names {
			r.machines[n].crash()
		}
		time.Sleep(time.Minute)
		r.recover(2 * time.Minute)
		time.Sleep(10 * time.Second)
		for _, n := range r.names {
			spans, line := r.timeline(n, "g1")
			if s := spans[len(spans)-2]; !strings.Contains(line, "n1 outage n2 ") || strings.Contains(line, "?") || s.State != api.SpanOutage || s.From.Sub(crashed).Abs() > 1500*time.Millisecond {
				t.Errorf("%s says after a crash of all nodes: %s: %+v", n, line, spans)
			}
		}
	})
}

func TestTimelineDistinguishesPlannedStopsFromOutages(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		r.ledger.mu.Lock()
		r.ledger.edited = true // a restart keeps its generation
		r.ledger.mu.Unlock()
		for _, q := range []api.Request{{Op: api.OpMove, Node: "n3"}, {Op: api.OpOffline}, {Op: api.OpOnline, Node: "n1"}, {Op: api.OpRestart}} {
			time.Sleep(5 * time.Second)
			q.Groups = []string{"g1"}
			preview, err := ask(context.Background(), r.anyAgent(), api.CallPreview, operator, api.PreviewRequest{Op: q.Op, Groups: q.Groups, Node: q.Node})
			if err != nil || len(preview.Steps) == 0 {
				t.Errorf("the plan of %s: %+v, %v", q.Op, preview, err)
			}
			r.do(q)
		}
		time.Sleep(5 * time.Second)
		r.timelineEnds("g1", "n1 planned n3 stopped n1 planned n1", r.names...)
	})
}

func TestTimelineOfIsolatedNodeEndsInUnknown(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		time.Sleep(10 * time.Second)
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n3"}, Manage: api.ManageMove}) // so that it is not reset
		time.Sleep(5 * time.Second)
		r.lan.Isolate("n3")
		time.Sleep(20 * time.Second)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		time.Sleep(5 * time.Second)
		r.timelineEnds("g1", "n1 ?", "n3")
		r.recover(time.Minute)
		time.Sleep(10 * time.Second)
		r.timelineEnds("g1", "n1 planned n2", "n3")
	})
}

// The holder and its successor crash, so the third node has no quorum. The outage lasts until they are back.
func TestTimeWithoutQuorumIsAnOutage(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		time.Sleep(10 * time.Second)
		r.machines["n1"].crash()
		r.await(time.Minute, "g1 runs on n2", func() bool { return r.holder("g1") == "n2" })
		time.Sleep(5 * time.Second)
		r.machines["n2"].crash()
		crashed := time.Now()
		time.Sleep(4 * time.Minute)
		explain := func() api.Outage {
			o, err := ask(r.t.Context(), r.machines["n3"].agent(), api.CallOutage, operator, api.OutageQuery{Group: "g1"})
			must(t, err)
			return o
		}
		if o := explain(); o.State != api.SpanUnknown || len(o.Silent) != 2 || !strings.Contains(strings.Join(o.Causes, ";"), "n3 did not hear n1 and n2") {
			t.Errorf("while it lasts: %+v", o)
		}
		r.recover(2 * time.Minute)
		back := time.Now()
		time.Sleep(10 * time.Second)
		if o := explain(); o.From.Sub(crashed).Abs() > 1500*time.Millisecond || o.To.After(back.Add(2*time.Second)) || o.Seconds < 240 || !strings.Contains(strings.Join(o.Causes, ";"), "without a trace") {
			t.Errorf("from %v until %v: %+v", crashed, back, o)
		}
		for _, n := range r.names {
			report, err := ask(r.t.Context(), r.machines[n].agent(), api.CallAvailability, operator, api.AvailabilityQuery{Groups: "g1"})
			if must(t, err); report.Groups[0].Outages != 2 || report.Groups[0].UnknownSeconds > 0 {
				t.Errorf("%s reports %+v", n, report.Groups[0])
			}
		}
	})
}

func TestWrongClockLeavesTheRecordAsItWas(t *testing.T) {
	for _, skew := range []time.Duration{-3 * 365 * 24 * time.Hour, -time.Minute, time.Minute, 3 * 365 * 24 * time.Hour} {
		inBubble(t, options{}, func(r *rig) {
			time.Sleep(10 * time.Second)
			r.machines["n1"].crash()
			r.await(time.Minute, "g1 runs on n2", func() bool { return r.holder("g1") == "n2" })
			r.recover(time.Minute)
			time.Sleep(10 * time.Second)
			report := func() api.GroupAvailability {
				a, err := ask(r.t.Context(), r.anyAgent(), api.CallAvailability, operator, api.AvailabilityQuery{Groups: "g1", Since: time.Unix(1, 0)})
				must(t, err)
				return a.Groups[0]
			}
			before := report()
			for _, d := range []time.Duration{skew, 0} {
				for _, n := range r.names {
					r.machines[n].skew.Store(int64(d))
				}
				time.Sleep(20 * time.Second)
				g := report()
				if g.UnplannedSeconds != before.UnplannedSeconds || g.UnknownSeconds < 0 || d == 0 && (!g.Since.Equal(before.Since) || g.ServedSeconds < before.ServedSeconds+35 || g.ServedSeconds > before.ServedSeconds+41) {
					t.Errorf("after %v of %v: %+v, and before: %+v", d, skew, g, before)
				}
			}
		})
	}
}

func TestLastVerificationOutlivesItsNode(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		r.machines["n3"].crash() // so that there is a finding
		time.Sleep(20 * time.Second)
		report, err := ask(context.Background(), r.machines["n1"].agent(), api.CallVerify, operator, api.VerifyRequest{})
		must(t, err)
		time.Sleep(time.Second)
		r.machines["n1"].kill9()
		for _, role := range []api.Role{api.RoleView, api.RoleOperate} {
			last, err := ask(context.Background(), r.machines["n2"].agent(), api.CallLastVerification, api.Caller{Role: role}, api.Nothing{})
			if err != nil || last.Time.Before(report.Time) || last.Errors+last.Warnings == 0 || (len(last.Findings) > 0) != (role == api.RoleOperate) {
				t.Errorf("with the role %s: %+v, %v", role, last, err)
			}
		}
		r.recover(time.Minute)
	})
}
