package concern

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func about(k *problem.Kind, group, node string) Board {
	return Board{{Node: node, Concern: Of(k.About(group).In(group).On(node))}}
}

func TestEachCellOfTheTableOfAuthority(t *testing.T) {
	fact, advice, loss := about(problem.StandbyNotReady, "db", "n2"), about(problem.StandbyLacks, "db", "n2"), about(problem.WALMissing, "db", "n1")
	for name, c := range map[string]struct {
		motive objection.Motive
		board  Board
		want   objection.Effect
	}{
		"a fact in a recovery":      {objection.Recovery, fact, objection.Spares},
		"advice in a recovery":      {objection.Recovery, advice, objection.Ranks},
		"a loss in a recovery":      {objection.Recovery, loss, objection.None},
		"a fact against a fallback": {objection.Preference, fact, objection.Waits},
		"advice against a fallback": {objection.Preference, advice, objection.Waits},
		"a loss in a fallback":      {objection.Preference, loss, objection.Waits},
		"a fact against a request":  {objection.Operator, fact, objection.Refuses},
		"advice against a request":  {objection.Operator, advice, objection.Tells},
		"a loss in a request":       {objection.Operator, loss, objection.Refuses},
	} {
		t.Run(name, func(t *testing.T) {
			got := objection.None
			if list := c.board.Against(c.motive, Step{Group: "db", From: "n1", To: "n2"}); len(list) > 0 {
				got = list[0].Effect
			}
			if got != c.want {
				t.Errorf("got the effect %d, want %d", got, c.want)
			}
		})
	}
}

func TestFindingSpeaksOnlyAgainstItsOwnSteps(t *testing.T) {
	for name, c := range map[string]struct {
		board Board
		step  Step
		want  int
	}{
		"another standby":             {about(problem.ConfigDiffers, "db", "n3"), Step{Group: "db", From: "n1", To: "n2"}, 0},
		"another group":               {about(problem.ConfigDiffers, "web", "n2"), Step{Group: "db", From: "n1", To: "n2"}, 0},
		"data that stays behind":      {about(problem.DataOutside, "db", "n1"), Step{Group: "db", From: "n1", To: "n2"}, 1},
		"a monitor that never passed": {about(problem.MonitorUntried, "db", "n1"), Step{Group: "db", From: "n1", To: "n2"}, 1},
		"the same, and a mere stop":   {about(problem.DataOutside, "db", "n1"), Step{Group: "db", From: "n1"}, 0},
		"a loss, and a mere stop":     {about(problem.WALMissing, "db", "n1"), Step{Group: "db", From: "n1"}, 1},
		"a loss on another node":      {about(problem.WALMissing, "db", "n3"), Step{Group: "db", From: "n1", To: "n2"}, 0},
		"one that is seen twice":      {append(about(problem.ConfigDiffers, "db", "n2"), about(problem.ConfigDiffers, "db", "n2")...), Step{Group: "db", From: "n1", To: "n2"}, 1},
	} {
		if got := c.board.Against(objection.Operator, c.step); len(got) != c.want {
			t.Errorf("%s: got %d objections, want %d", name, len(got), c.want)
		}
	}
}
