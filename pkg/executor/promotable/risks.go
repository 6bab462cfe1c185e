package promotable

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
)

// hangLimit is longer than the loss of a standby holds up a commit.
const hangLimit = 6 * time.Second

// A finder is a task that replaces its own findings.
type finder int

const (
	ofSurvey finder = iota
	ofOrder
	ofEvidence
	ofLogin
	ofReplay
	ofArchive
	ofKept
	ofHolder
	finders
)

// findings are the risks that the tasks of one role have found.
type findings struct {
	mu    sync.Mutex
	lists [finders][]replica.Risk
}

func (f *findings) set(by finder, risks ...replica.Risk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lists[by] = risks
}

func (f *findings) clear() {
	for by := range finders {
		f.set(by)
	}
}

func (f *findings) all() []replica.Risk {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Concat(f.lists[:]...)
}

// StandbyRisks names what would go wrong if this node's standby took over, and what its copy still holds.
func (x *Applications) StandbyRisks(r executor.Resource) []replica.Risk {
	return x.app(r).standbyRisks.all()
}

// Risks names what is wrong with a primary that runs.
func (x *Applications) Risks(r executor.Resource) []replica.Risk {
	a := x.app(r)
	out := a.primaryRisks.all()
	a.watch.with(func(l *ledger) {
		if out = append(out, commitRisks(l)...); l.seen.Waiting != 0 && a.watch.answered.Sub(a.watch.waitingFrom) >= hangLimit {
			out = append(out, replica.Risk{Code: "commits_hang", Critical: true, What: "confirms no writes",
				Why:    fmt.Sprintf("its commits wait for a standby that does not confirm them (synchronous_standby_names is '%s')", l.seen.Names),
				Advice: "Repair the standby, or what keeps the primary from going on alone. To see all findings", Command: "clmgr check -v"})
		}
	})
	return out
}

func commitRisks(l *ledger) []replica.Risk {
	risk := replica.Risk{Code: "commits_unsafe", What: "can lose some confirmed writes in a takeover"}
	switch seen := l.seen; {
	case !l.synchronous:
		return nil
	case len(seen.Exempt) > 0:
		risk.Why = "synchronous_commit is off or local for " + strings.Join(seen.Exempt, ", ") + ", so those commits do not wait for the standby"
		risk.Advice = "Run there: ALTER " + strings.Join(seen.Exempt, " RESET synchronous_commit; ALTER ") + " RESET synchronous_commit"
	case seen.CommitsAlone():
		risk.What = "can lose confirmed writes in a takeover"
		risk.Why = fmt.Sprintf("synchronous_commit is %s, so commits do not wait for the standby", seen.Commit)
		risk.Advice = "Run there: ALTER SYSTEM SET synchronous_commit = on; then: SELECT pg_reload_conf()"
	case len(l.exempt) > 0:
		risk.Why = "some sessions began while synchronous_commit was off or local for them, and keep that value"
		risk.Advice = fmt.Sprintf("Let the clients connect again. To end the first such session, run there: SELECT pg_terminate_backend(%d)",
			slices.Min(slices.Collect(maps.Keys(l.exempt))))
	default:
		return nil
	}
	return []replica.Risk{risk}
}

// behindRisk is raised on the standby's node, so that no move goes there.
func behindRisk(behind bool) []replica.Risk {
	if !behind {
		return nil
	}
	return []replica.Risk{{Code: "standby_behind", Blocks: true, What: "has a standby that would lose confirmed writes in a takeover",
		Why:    fmt.Sprintf("it lacks more than the last %d s of them", behindSeconds),
		Advice: "Check its network and its disk. The parameter maxlag, in bytes, forbids a takeover by such a standby"}}
}

func orderRisk(names string, err error) replica.Risk {
	why := fmt.Sprintf("synchronous_standby_names stays '%s' after a reload", names)
	if err != nil {
		why = "synchronous_standby_names cannot be set: " + err.Error()
	}
	return replica.Risk{Code: "standby_overridden", What: "cannot choose its synchronous standby", Why: why,
		Advice: "Correct the server's configuration, and take that setting out of its start options. The cluster keeps trying"}
}

func evidenceRisk(err error) []replica.Risk {
	if err == nil {
		return nil
	}
	return []replica.Risk{{Code: "position_unrecorded", What: "cannot note which commits its standby has", Why: err.Error(),
		Advice: "Repair that file. After a crash, it decides whether this copy may be rewound"}}
}

func loginRisk(err error) replica.Risk {
	return replica.Risk{Code: "database_unasked", What: "runs, but does not answer the cluster's queries", Why: err.Error(),
		Advice: "Keep a connection free for the database's user, and let it log in locally: by peer in pg_hba.conf, or with a password in its .pgpass"}
}

func addressRisk(l postgres.Layout, primary bool) []replica.Risk {
	address := l.DeafAddress()
	if address == "" {
		return nil
	}
	return []replica.Risk{{Code: "not_listening", Critical: primary, What: "does not listen on " + address,
		Why: "clients and standbys reach the primary at that address", Advice: "Set listen_addresses = '*' there, and restart that server"}}
}

func configurationRisk(p postgres.Profile) []replica.Risk {
	if p.Fault == "" {
		return nil
	}
	return []replica.Risk{{Code: "configuration_invalid", What: "cannot load its configuration (" + p.Fault + ")",
		Why: "that server could not start again, and as the primary it may hold all writes when its standby fails", Advice: "Correct that file"}}
}

func primaryProfileRisks(l postgres.Layout, p postgres.Profile) (out []replica.Risk) {
	for _, limit := range l.RaisedIn(p.Limits) {
		out = append(out, replica.Risk{Code: "limit_raised", What: fmt.Sprintf("runs with %s, although %d is configured", limit, limit.Lower),
			Why:    "the server starts as a standby, which cannot have less than the last primary",
			Advice: fmt.Sprintf("Configure %d. To lower it instead, suspend the group, stop and start the primary by hand, and resume the group", limit.Value)})
	}
	if p.Full {
		out = append(out, replica.Risk{Code: "connections_full", What: "refuses new clients", Why: "all of max_connections are in use",
			Advice: "Close idle connections. Do not let applications connect as a superuser, so that the reserved ones stay free"})
	}
	if p.Overdue != "" {
		out = append(out, replica.Risk{Code: "wal_unarchived", What: "has WAL that no archive has", Why: "the archiver fails, hangs or falls behind",
			Advice: "Repair the archive. The server's log and pg_stat_archiver say more"})
	} else if len(l.Unarchived()) > 0 {
		out = append(out, owedRisk(l, "files from its last time as the primary were never archived"))
	}
	return out
}

func owedRisk(l postgres.Layout, why string) replica.Risk {
	return replica.Risk{Code: "wal_unarchived", What: "has written WAL that no archive has", Why: why,
		Advice: "Repair the archive; the cluster keeps trying. Or take a new base backup, and then run there: rm -r " + l.UnarchivedDir()}
}
