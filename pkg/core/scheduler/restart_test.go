package scheduler

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A restart that makes no sense is refused with the reason, and with the command that does what was probably meant.
func TestAdmitRestart(t *testing.T) {
	w := twoGroups(t)
	ask := func(group, app, want string) {
		t.Helper()
		a := Admit(w.s, &state.Command{RestartGroup: &state.RestartGroup{Group: group, Application: app}}, start)
		if (a.Refused == "") != (want == "") || !strings.Contains(a.Refused, want) {
			t.Errorf("%s %s: %q, wanted %q", group, app, a.Refused, want)
		}
	}
	ask("a", "", "clmgr online resource_group a")
	ask("b", "", "no application")
	ask("c", "", "no resource group c")
	w.acquiring("a", "n1")
	ask("a", "", "ACQUIRING on n1")
	w.report("a", "n1", state.OutcomeOnline)
	ask("a", "", "")
	ask("a", "app", "")
	ask("a", "mail", "no application mail")
	w.do(state.Command{SuspendGroup: &state.SuspendGroup{Group: "a"}})
	ask("a", "", "suspended")
	w.do(state.Command{ResumeGroup: &state.ResumeGroup{Group: "a"}})
	w.do(state.Command{NodeLost: &state.NodeLost{Node: "n1", Incarnation: 1, Sentence: "test"}})
	ask("a", "", "does not answer")
	w.do(state.Command{NodeFound: &state.NodeFound{Node: "n1", Incarnation: 1}})
	w.releasing("a", "n1")
	ask("a", "", "RELEASING on n1")
}
