//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

const withFollower = licensed + `  - {name: web_rg, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB}
dependencies:
  - {start: web_rg, after: db_rg}
`

// During a planned move, neither the group nor a group that waits for it is ever shown as an error.
func TestPlannedMoveRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, body: withFollower, share: map[string]string{"db.sh": slowScript}})
	w.online("web_rg")
	w.whole()
	// until polls continuously, because the gap between stop and start lasts only milliseconds.
	until := func(what string, reached func(*api.Status) bool) {
		t.Helper()
		for ctx := w.ctx(); ctx.Err() == nil; {
			st, err := w.status("node1")
			if err != nil {
				continue
			}
			if st.Severity == api.SeverityError {
				t.Fatalf("while waiting until %s: %+v", what, st.Problems)
			}
			if reached(st) {
				return
			}
		}
		t.Fatalf("wait until %s: it did not happen", what)
	}
	for _, to := range []string{"node2", "node1", "node2"} {
		w.must("node1", "touch", "/shared/slow")
		w.clmgr("node1", "--no-wait", "move", "resource_group", "db_rg,web_rg", "NODE="+to)
		until("db_rg starts on "+to, func(st *api.Status) bool {
			return st.Group("db_rg").On(to).State == api.GroupAcquiring
		})
		r := w.run("node1", "clmgr", "check", "-v")
		if r.Code > 1 || !strings.Contains(r.Stdout, "web_rg waits for its start on") {
			t.Errorf("clmgr check -v: exit status %d: %s", r.Code, r.Stdout)
		}
		w.must("node1", "rm", "/shared/slow")
		until("web_rg is online", func(st *api.Status) bool { return len(st.Group("web_rg").OnlineOn()) == 1 })
	}
}
