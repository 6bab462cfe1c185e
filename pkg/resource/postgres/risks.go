package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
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
	ofAside
	ofFiles
	ofHolder
	ofDamage
	ofLacks
	ofNextStart
	ofPassword
	ofClientSetup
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
	ctx, a := x.enter(context.Background(), r)
	defer pgserver.CatchPanic(ctx, nil)
	return explained(a.standbyRisks.all())
}

// Risks names what is wrong with a primary that runs.
func (x *Applications) Risks(r executor.Resource) []replica.Risk {
	ctx, a := x.enter(context.Background(), r)
	defer pgserver.CatchPanic(ctx, nil)
	out := a.primaryRisks.all()
	a.watch.with(func(l *standbyTracker) {
		if out = append(out, commitRisks(l)...); l.seen.Waiting != 0 && a.watch.answered.Sub(a.watch.waitingFrom) >= hangLimit {
			out = append(out, replica.RiskOf(problem.CommitsHang.New().With("names", l.seen.Names)))
		}
	})
	return out
}

func commitRisks(l *standbyTracker) []replica.Risk {
	var c problem.Cause
	switch seen := l.seen; {
	case !l.synchronous:
		return nil
	case len(seen.Exempt) > 0:
		c = problem.CommitsExempt.New().With("names", strings.Join(seen.Exempt, ", ")).
			With("statements", "ALTER "+strings.Join(seen.Exempt, " RESET synchronous_commit; ALTER ")+" RESET synchronous_commit")
	case seen.CommitsAlone():
		c = problem.CommitsUnsafe.New().With("value", seen.Commit)
	case len(l.exempt) > 0:
		c = problem.SessionsExempt.New().WithNumber("pid", slices.Min(slices.Collect(maps.Keys(l.exempt))))
	default:
		return nil
	}
	return []replica.Risk{replica.RiskOf(c)}
}

// behindRisk is raised on the standby's node, so that no move goes there.
func behindRisk(behind bool) []replica.Risk {
	if !behind {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.StandbyBehind.New().WithNumber("seconds", behindSeconds))}
}

func orderRisk(names string, err error) replica.Risk {
	if err != nil {
		err = fmt.Errorf("synchronous_standby_names cannot be set: %w", err)
	}
	return replica.RiskOf(problem.StandbyOverridden.New().With("names", names).From(err))
}

func evidenceRisk(err error) []replica.Risk {
	if err == nil {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.PositionUnrecorded.New().From(err))}
}

func loginRisk(err error, role pgserver.Role) replica.Risk {
	kind := problem.DatabaseUnasked
	switch slow := pgserver.TimedOut(err); {
	case slow && role == pgserver.Primary:
		kind = problem.LoginsHang
	case slow:
		kind = problem.StandbyLoginsHang
	}
	return replica.RiskOf(kind.New().From(err))
}

func addressRisk(l pgserver.Layout, primary bool) []replica.Risk {
	address := l.DeafAddress()
	if address == "" {
		return nil
	}
	kind := problem.NotListening
	if primary {
		kind = problem.PrimaryNotListening
	}
	return []replica.Risk{replica.RiskOf(kind.New().With("address", address))}
}

// nextAddressRisk judges a listen_addresses that waits for a restart.
func nextAddressRisk(ctx context.Context, l pgserver.Layout, p pgserver.Profile) []replica.Risk {
	if p.NextListen == nil {
		return nil
	}
	address := l.WouldMiss(ctx, *p.NextListen)
	if address == "" || l.DeafAddress() != "" {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.WillNotListen.New().With("address", address))}
}

func configurationRisk(p pgserver.Profile) []replica.Risk {
	if p.Fault == "" {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.ConfigurationInvalid.New().With("fault", p.Fault))}
}

func primaryProfileRisks(l pgserver.Layout, p pgserver.Profile) (out []replica.Risk) {
	for _, limit := range l.RaisedIn(p.Limits) {
		out = append(out, replica.RiskOf(problem.LimitRaised.New().With("limit", limit.String()).
			WithNumber("configured", limit.Lower).WithNumber("value", limit.Value)))
	}
	if p.Full {
		out = append(out, replica.RiskOf(problem.ConnectionsFull.New()))
	}
	if p.Overdue != "" {
		out = append(out, replica.RiskOf(problem.WALUnarchived.New()))
	} else if len(l.Unarchived()) > 0 {
		out = append(out, owedRisk(l, "files from its last time as the primary were never archived"))
	}
	return out
}

func owedRisk(l pgserver.Layout, why string) replica.Risk {
	return replica.RiskOf(problem.WALOwed.New().Because(why).With("directory", l.UnarchivedDir()))
}
