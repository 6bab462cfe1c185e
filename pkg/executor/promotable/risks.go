package promotable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
)

var _ replica.Warner = (*Applications)(nil)

// Risks names the settings of the primary that defeat the synchronous standby or are not in effect, and a lack of
// connections.
func (x *Applications) Risks(r executor.Resource) (out []replica.Risk) {
	a := x.app(r)
	a.watch.mu.Lock()
	defer a.watch.mu.Unlock()
	seen := a.watch.seen
	if a.synchronous() && (seen.Commit == "off" || seen.Commit == "local") {
		out = append(out, replica.Risk{Code: "commits_unsafe", What: "can lose confirmed writes in a takeover",
			Why:    fmt.Sprintf("synchronous_commit is %s, so commits do not wait for the standby", seen.Commit),
			Advice: "Run there: ALTER SYSTEM SET synchronous_commit = on; then: SELECT pg_reload_conf()"})
	}
	if a.synchronous() && len(seen.Exempt) > 0 {
		out = append(out, replica.Risk{Code: "commits_unsafe", What: "can lose some confirmed writes in a takeover",
			Why:    "synchronous_commit is off or local for " + strings.Join(seen.Exempt, ", ") + ", so those commits do not wait for the standby",
			Advice: "Run there: ALTER " + strings.Join(seen.Exempt, " RESET synchronous_commit; ALTER ") + " RESET synchronous_commit"})
	}
	for _, l := range a.watch.raised {
		out = append(out, replica.Risk{Code: "limit_raised", What: fmt.Sprintf("runs with %s, although %d is configured", l, l.Lower),
			Why:    "the server starts as a standby, which cannot have less than the last primary",
			Advice: fmt.Sprintf("Configure %d. To lower it instead, suspend the group, stop and start the primary by hand, and resume the group", l.Value)})
	}
	if a.synchronous() && seen.NamesAltered {
		out = append(out, replica.Risk{Code: "standby_overridden", What: "cannot choose its synchronous standby",
			Why:    "ALTER SYSTEM has set synchronous_standby_names, which the agent must set itself",
			Advice: "Run there: ALTER SYSTEM RESET synchronous_standby_names; then: SELECT pg_reload_conf()"})
	}
	if a.watch.full {
		out = append(out, replica.Risk{Code: "connections_full", What: "refuses new clients",
			Why:    "all of max_connections are in use",
			Advice: "Close idle connections. Do not let applications connect as a superuser, so that the reserved ones stay free"})
	}
	return out
}

// onlyFull notes the result of a query, and reports whether it failed only because a working primary has no free
// connection. A primary that has lost its standby does not work: its commits wait until the agent can connect.
func (a app) onlyFull(err error) bool {
	a.watch.mu.Lock()
	full, seen := postgres.IsFull(err), a.watch.seen
	a.watch.full = full
	a.watch.mu.Unlock()
	return full && (seen.Names == "" || slices.ContainsFunc(seen.Senders, func(s postgres.Sender) bool {
		return s.Sync == "sync" && a.dir.Runs(s.PID)
	}))
}
