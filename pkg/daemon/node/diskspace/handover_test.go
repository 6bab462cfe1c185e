package diskspace

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

type fakeLeader struct{ refusal string }

func (fakeLeader) HandOverTo(func(string) bool) bool { return false }

func (l fakeLeader) Do(context.Context, api.Caller, api.Request) (api.Reply, error) {
	return api.Reply{Refused: l.refusal}, nil
}

func TestHandoverSaysWhy(t *testing.T) {
	for _, l := range []fakeLeader{{}, {refusal: "n2 is not ready"}} {
		c, d := membertest.New(t, "n1", "n2"), membertest.Definition("n1", "n2")
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1", "n2"}}}
		c.Found(d)
		k := New(c.Member("n1"), Needs{Voters: l, Operator: l})
		view := k.View()
		view.Node("n2").Services = state.ServicesOn
		view.Groups["rg"].Instances = map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}
		k.makeWay(t.Context(), scheduler.StopCase{Lasted: 5 * time.Second, Patience: 5 * time.Second})
		told := slices.ContainsFunc(k.View().Events(0), func(e state.Event) bool {
			return e.Group == "rg" && strings.HasSuffix(e.Sentence, "is full; this has lasted for 5s and still holds, and n2 is ready")
		})
		if told != (l.refusal == "") {
			t.Errorf("refusal %q: %+v", l.refusal, k.View().Events(0))
		}
	}
}

func TestMoveDoesNotReplaceWarningAboutDisk(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2"), membertest.Definition("n1", "n2")
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1", "n2"}}}
	c.Found(d)
	full, other := New(c.Member("n1"), Needs{}), New(c.Member("n2"), Needs{})
	full.note(t.Context(), state.Note{Event: eventDiskFull, Node: "n1", Sentence: "the disk is full"})
	full.note(t.Context(), state.Note{Event: eventDiskFull, Node: "n1", Group: "rg", Sentence: "rg moves"})
	if got := other.Warnings(full.View()); !slices.Equal(got, []string{"the disk is full"}) {
		t.Errorf("n2 warns: %q", got)
	}
}

// An offer is a leader that asks whether n2 is fit to take over.
type offer struct{ fit bool }

func (o *offer) HandOverTo(fit func(string) bool) bool {
	o.fit = fit("n2")
	return o.fit
}

func TestLeadGoesOnlyToNodeWithRoom(t *testing.T) {
	c, o := membertest.New(t, "n1", "n2"), &offer{}
	c.Found(membertest.Definition("n1", "n2"))
	full, other := New(c.Member("n1"), Needs{Voters: o}), New(c.Member("n2"), Needs{})
	for _, level := range []Level{Enough, Full} {
		other.level.Store(int32(level))
		if full.makeWay(t.Context(), scheduler.StopCase{}); o.fit != (level == Enough) {
			t.Errorf("n2 has the level %d, and gets the lead: %v", level, o.fit)
		}
	}
}

func TestLeadStaysWhileALeaseRunsOut(t *testing.T) {
	c, o := membertest.New(t, "n1", "n2", "n3"), &offer{}
	c.Found(membertest.Definition("n1", "n2", "n3"))
	full := New(c.Member("n1"), Needs{Voters: o})
	New(c.Member("n2"), Needs{})
	silent := full.View().Node("n3")
	silent.Lost, silent.Armed = &state.Loss{At: full.Wall()}, &lease.Armed{Class: lease.Independent, Mode: lease.ModeReset, Watchdog: time.Hour}
	if full.makeWay(t.Context(), scheduler.StopCase{}); o.fit {
		t.Error("n2 gets the lead, and must wait a whole lease again")
	}
	silent.Dead = &state.Death{Kind: state.ProofTime}
	if full.makeWay(t.Context(), scheduler.StopCase{}); !o.fit {
		t.Error("n2 does not get the lead after the takeover")
	}
}
