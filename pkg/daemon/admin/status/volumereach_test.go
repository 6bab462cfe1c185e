package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestFailureOfTheOnlyNodeWithTheVolumeIsNotSurvived(t *testing.T) {
	view := state.New()
	view.Definition = membertest.Definition("n1", "n2")
	view.Nodes = map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}}
	report := func(by string, kind *problem.Kind) concern.Raised {
		return concern.Raised{Node: by, Concern: concern.Of(kind.About("n2").Because("says " + by))}
	}
	q := &api.Quorum{Have: true, Voters: 3, Alive: 3, Needed: 2}
	if node, _ := volumeBridge(view, []concern.Raised{report("n1", problem.VoteAwaited)}, q); node != "" {
		t.Errorf("while the evidence is awaited: %s", node)
	}
	both := []concern.Raised{report("n1", problem.VolumeUnreached), report("n2", problem.VolumeUnreached)}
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
	list := []concern.Raised{{Node: "n1", Concern: concern.Of(problem.VoteAwaited.About("n2"))}}
	if got := problems(list, "n1"); got[0].Severity != api.SeverityInfo {
		t.Errorf("%+v", got)
	}
}
