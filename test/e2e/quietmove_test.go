//go:build linux

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

const withFollower = licensed + `  - {name: web_rg, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB}
dependencies:
  - {start: web_rg, after: db_rg}
`

// lateScript's start lasts while /shared/slow exists. Its server is not up while /shared/late exists.
const lateScript = `case $1 in
start)
	while [ -e /shared/slow ]; do sleep 0.1; done
	setsid sh -c 'while [ -e /shared/late ]; do sleep 0.1; done; echo $$ >/run/db.pid; exec sleep 100000' </dev/null >/dev/null 2>&1 & ;;
stop)
	kill -9 $(cat /run/db.pid) 2>/dev/null; rm -f /run/db.pid ;;
esac
exit 0
`

// During a planned move, neither the group nor a group that waits for it is ever shown as an error. After a crash, the
// same wait for the server is one.
func TestPlannedMoveRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, fence: true, body: strings.Replace(withFollower, "stabilization: 1s", "stabilization: 5m", 1),
		share: map[string]string{"db.sh": lateScript}})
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
		w.must("node1", "touch", "/shared/slow", "/shared/late")
		w.clmgr("node1", "--no-wait", "move", "resource_group", "db_rg,web_rg", "NODE="+to)
		until("db_rg starts on "+to, func(st *api.Status) bool {
			return st.Group("db_rg").On(to).State == api.GroupAcquiring
		})
		r := w.run("node1", "clmgr", "check", "-v")
		if r.Code > 1 || !strings.Contains(r.Stdout, "web_rg waits for its start on") {
			t.Errorf("clmgr check -v: exit status %d: %s", r.Code, r.Stdout)
		}
		w.must("node1", "rm", "/shared/slow")
		until("db_rg is online, but does not serve", awaitsServer(to))
		if r := w.run("node1", "clmgr", "check"); r.Code != 1 || !strings.Contains(r.Stdout, "In progress: db_rg was started on "+to) {
			t.Errorf("clmgr check: exit status %d: %s", r.Code, r.Stdout)
		}
		w.must("node1", "rm", "/shared/late")
		until("web_rg is online", func(st *api.Status) bool { return len(st.Group("web_rg").OnlineOn()) == 1 })
	}

	w.must("node1", "touch", "/shared/late")
	check(t, w.Crash(w.ctx(), "node2"))
	var st *api.Status
	w.await("db_rg is taken over, but does not serve", func() string {
		var err error
		st, err = w.status("node1")
		return lacks(err == nil && awaitsServer("node1")(st), fmt.Sprint("not yet; ", err))
	})
	if !slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == "service_awaited" && p.Severity == api.SeverityError }) {
		t.Errorf("after a crash, the wait is no error: %+v", st.Problems)
	}
}

func awaitsServer(node string) func(*api.Status) bool {
	return func(st *api.Status) bool { return st.Group("db_rg").On(node).Service == api.ServiceStarting }
}
