package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

func TestFailureOfTheOnlyNodeWithTheVolumeIsNotSurvived(t *testing.T) {
	view := state.New()
	view.Definition = membertest.Definition("n1", "n2")
	view.Nodes = map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}}
	report := func(by string, kind *cause.Kind) concern.Raised {
		return concern.Raised{Node: by, Concern: concern.Of(kind.About("n2").Because("says " + by))}
	}
	q := &api.Quorum{Have: true, Voters: 3, Alive: 3, Needed: 2}
	if node, _ := volumeBridge(view, []concern.Raised{report("n1", cause.VoteAwaited)}, q); node != "" {
		t.Errorf("while the evidence is awaited: %s", node)
	}
	both := []concern.Raised{report("n1", cause.VolumeUnreached), report("n2", cause.VolumeUnreached)}
	if node, lack := volumeBridge(view, both, q); node != "n1" || lack.Why != "says n2" {
		t.Errorf("%q, %+v", node, lack)
	}
	if left := withoutRepeats(view, both, q); len(left) != 1 || left[0].Node != "n2" {
		t.Errorf("shown: %+v", left)
	}
	view.Nodes["n2"].Lost = &state.Loss{}
	if node, _ := volumeBridge(view, both[:1], q); node != "" {
		t.Errorf("a silent node has its own warning: %s", node)
	}
}

func TestConcernThatInformsIsNoAlarm(t *testing.T) {
	list := []concern.Raised{{Node: "n1", Concern: concern.Of(cause.VoteAwaited.About("n2"))}}
	if got := problems(list, "n1"); got[0].Severity != api.SeverityInfo {
		t.Errorf("%+v", got)
	}
}
