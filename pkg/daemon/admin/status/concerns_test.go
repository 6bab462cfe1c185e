package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestConcernsBecomeProblems(t *testing.T) {
	got := problems([]concern.Raised{
		{Code: "backup_overdue", What: "the backup is overdue"},
		{Code: "not_ready", What: "the unit is missing", Critical: true, Node: "n2"},
		{Code: "deadman_gone", What: "n1 cannot start groups", Node: "n1", Source: OwnTroubles},
		{Code: "deadman_gone", What: "n2 cannot start groups", Node: "n2", Source: OwnTroubles},
	}, "n1")
	want := []api.Problem{
		{Code: "backup_overdue", Severity: api.SeverityWarning, Class: "cluster", What: "the backup is overdue"},
		{Code: "not_ready", Severity: api.SeverityError, Class: "cluster", Node: "n2", What: "the unit is missing (reported by n2)"},
		{Code: "deadman_gone", Severity: api.SeverityWarning, Class: "cluster", Node: "n2", What: "n2 cannot start groups"},
	}
	if len(got) != len(want) || [3]api.Problem(got) != [3]api.Problem(want) {
		t.Errorf("%+v", got)
	}
}

func TestConcernWithoutGroupBlocksAllGroups(t *testing.T) {
	why := concern.Board([]concern.Raised{{Group: "db", Blocks: true, What: "no unit", Node: "n1"}, {Blocks: true, What: "no deadman", Node: "n2"}}).Unready()
	if why("db", "n1") == "" || why("web", "n1") != "" || why("web", "n2") != "n2 is not ready: no deadman" {
		t.Errorf("%q, %q, %q", why("db", "n1"), why("web", "n1"), why("web", "n2"))
	}
}

func TestUnwatchableApplicationIsNotShownAsMonitored(t *testing.T) {
	s := statusOf(0)
	s.Concerns = []api.Problem{{Code: problem.NotMonitored.Code, Object: "app", Node: "node1", Why: "the unit has no process"}}
	unwatched(&s)
	if a := s.Groups[0].Applications[0]; a.State != api.AppNotMonitored || a.Reason != "the unit has no process" {
		t.Errorf("%+v", a)
	}
}
