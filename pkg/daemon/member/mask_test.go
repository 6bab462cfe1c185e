package member_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

func TestSecretsAreMaskedInLog(t *testing.T) {
	const said = "exit status 1: cannot connect as app/MARK@db password=MARK PGPASSWORD=MARK"
	withConcerns(t, func(t *testing.T, c *membertest.Cluster, pass func()) {
		m := c.Member("n2")
		round := func() {
			note := &state.Note{Event: "backup_failed", Node: "n2", Sentence: said}
			if _, err := m.Report(t.Context(), &state.Command{Note: note}); err != nil {
				t.Fatal(err)
			}
			pass()
		}
		m.Concerns.Raise("backup", []concern.Concern{{Code: "backup_failed", What: "it failed", Why: said, Quiet: true}})
		round()
		view := c.Member("n1").View()
		for _, shown := range []any{view.Events(0), view.Concerns, m.Concerns.All(m.View())} {
			b, err := json.Marshal(shown)
			if text := string(b); err != nil || strings.Contains(text, "MARK") || !strings.Contains(text, "cannot connect") {
				t.Errorf("%s %v", b, err)
			}
		}
		if round(); c.Member("n1").View().Index != view.Index {
			t.Error("the node does not recognise its masked texts in the log, and sends them again")
		}
	})
}
