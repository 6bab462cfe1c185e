package operate

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

var errNobodyLeads = errors.New("nobody leads")

func nodes(t *testing.T) (*membertest.Cluster, map[string]*Operations) {
	t.Helper()
	c := membertest.New(t, "n1", "n2", "n3")
	all := map[string]*Operations{}
	for _, name := range []string{"n1", "n2", "n3"} {
		all[name] = New(c.Member(name), Needs{Board: fakeBoard{}})
	}
	d := membertest.Definition("n1", "n2", "n3")
	for _, name := range []string{"g1", "g2"} {
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"n1", "n2", "n3"}, Startup: cluster.OnlineOnHomeNode,
			Fallover: cluster.FalloverToNextPriority, Fallback: cluster.NeverFallback})
	}
	c.Found(d)
	return c, all
}

func suspend(id string, groups ...string) Operation {
	return Operation{Who: api.Caller{User: "mary"}, Request: &api.Request{ID: id, Op: api.OpSuspend, Groups: groups}}
}

// A caller on a follower gets the leader's answer, and then sees the effect on that follower.
func TestAnyNodeForwardsRequestToLeader(t *testing.T) {
	c, all := nodes(t)
	r, err := all["n3"].Run(t.Context(), suspend("", "g1", "g2"))
	if err != nil || r.Reply.Refused != "" || r.Reply.Already {
		t.Fatalf("%+v %v", r, err)
	}
	view := c.Member("n3").View()
	if view.Index < r.Reply.Index || !view.Group("g1").Suspended || !view.Group("g2").Suspended {
		t.Errorf("n3 does not show what it has answered: %+v", view.Groups)
	}
	if r, err = all["n2"].Run(t.Context(), suspend("", "g1")); err != nil || !r.Reply.Already {
		t.Errorf("the same again: %+v %v", r, err)
	}
	if _, err = all["n2"].Run(t.Context(), suspend("", "g1", "g3")); api.CodeOf(err) != api.CodeNotFound || !strings.Contains(err.Error(), "g3") {
		t.Errorf("an unknown group: %v", err)
	}
	if _, err = all["n2"].Run(t.Context(), Operation{}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("an empty operation: %v", err)
	}
}

// Without a leader, the caller learns that nothing was done. If an answer was lost, the outcome is reported as
// uncertain.
func TestUnansweredRequestIsReportedAccurately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, all := nodes(t)
		c.Lead("")
		began := time.Now()
		if _, err := all["n2"].Run(t.Context(), suspend("", "g1")); !errors.Is(err, errNobodyLeads) || time.Since(began) != forwardLimit {
			t.Errorf("without a leader, after %v: %v", time.Since(began), err)
		}
		if err := all["n2"].Confirm(t.Context()); err == nil {
			t.Error("a view was confirmed without a leader")
		}
		c.Lead("n1")
		lose := true
		c.Intercept = func(_, _, _ string, _ []byte, call func() ([]byte, error)) ([]byte, error) {
			answer, err := call()
			if lose {
				return nil, peer.ErrUnreachable
			}
			return answer, err
		}
		if _, err := all["n2"].Run(t.Context(), suspend("s1", "g1")); api.CodeOf(err) != api.CodeUncertain {
			t.Errorf("the answer was lost: %v", err)
		}
		lose = false
		if r, err := all["n2"].Run(t.Context(), suspend("s1", "g1")); err != nil || r.Reply.Already || r.Reply.Refused != "" {
			t.Errorf("asked again, the first answer does not come: %+v %v", r, err)
		}
		if err := all["n2"].Confirm(t.Context()); err != nil {
			t.Errorf("with a leader: %v", err)
		}
	})
}

func TestMoveOfNoGroupToASiteIsIncomplete(t *testing.T) {
	c, _ := nodes(t)
	view := *c.Member("n1").View()
	view.Definition = view.Definition.Clone()
	view.Definition.Sites = []cluster.Site{{Name: "north"}}
	if _, err := commandsOf(&view, api.Request{Op: api.OpMove, Site: "north"}, time.Time{}); api.CodeOf(err) != api.CodeMissing {
		t.Errorf("the gate would get no command to check: %v", err)
	}
}

type fakeBoard struct{}

func (fakeBoard) NoLeader() error       { return errNobodyLeads }
func (fakeBoard) Stalled(string) string { return "" }
