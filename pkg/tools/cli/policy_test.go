package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// PowerHA's split, merge and quarantine values that match Holdfast's behaviour are accepted with a notice, and all
// others are refused with a specific reason. Neither changes anything. The action plan is a real setting.
func TestSplitAndMergePolicies(t *testing.T) {
	for _, tc := range []struct {
		set    string
		status int
		want   string
	}{
		{"SPLIT_POLICY=tiebreaker", 0, "repository volume has the third vote"},
		{"SPLIT_POLICY=Majority", 0, "has no effect"},
		{"SPLIT_POLICY=none", exit.Incorrect, "both halves would continue"},
		{"SPLIT_POLICY=Manual", exit.Incorrect, "confirm node_down"},
		{"SPLIT_POLICY=nfs", exit.Incorrect, "repository volume"},
		{"SPLIT_POLICY=cloud", exit.Incorrect, "third node"},
		{"SPLIT_POLICY=whatever", exit.Incorrect, "majority or SPLIT_POLICY"},
		{"MERGE_POLICY=majority", 0, "no node is reset"},
		{"MERGE_POLICY=tiebreaker", 0, "no node is reset"},
		{"MERGE_POLICY=none", exit.Incorrect, "takes the state of the other"},
		{"MERGE_POLICY=manual", exit.Incorrect, "nothing to decide"},
		{"QUARANTINE_POLICY=node_halt", 0, "reset by its own deadman"},
		{"QUARANTINE_POLICY=disable", exit.Incorrect, "always stops its groups"},
		{"QUARANTINE_POLICY=fencing", exit.Incorrect, "fence_device"},
		{"NOTIFY_METHOD=/x", exit.NotFound, "confirm node_down"},
		{"TIEBREAKER=hdisk5", exit.NotFound, "deciding vote"},
		{"ACTION_PLAN=disable_rgs_autostart", 0, ""},
		{"ACTION_PLAN=halt", exit.Incorrect, "reboot"},
	} {
		l := newLab(t)
		before := l.def().Clone()
		got := l.run("modify", "cluster", tc.set)
		if got.status != tc.status || !strings.Contains(got.errors+got.out, tc.want) {
			t.Errorf("%s: status %d, wanted %d and %q:\n%s%s", tc.set, got.status, tc.status, tc.want, got.out, got.errors)
		}
		if plan := l.def().Settings.ActionPlan; plan != "" {
			if tc.set != "ACTION_PLAN=disable_rgs_autostart" || plan != "disable_rgs_autostart" {
				t.Errorf("%s: the plan is %s", tc.set, plan)
			}
		} else if !l.def().Equal(before) {
			t.Errorf("%s has changed the definition", tc.set)
		}
	}
}
