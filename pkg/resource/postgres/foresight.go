package postgres

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// foresightTick is the pause between two logins, however many databases there are.
	foresightTick = 5 * time.Second
	// lookAgain is the least pause between two looks at the same thing.
	lookAgain = 30 * time.Second
	// afterRefusal keeps a login that the rules forbid from filling the server's log.
	afterRefusal = 10 * time.Minute
)

// A foresight finds what a running server would only meet later: when a client uses something, or at its next start.
type foresight struct {
	app
	role pgserver.Role

	shelves           map[string]*shelf // by database; "" is the server as a whole
	hindered          bool
	passwordDue       time.Time
	clientSetupDue    time.Time
	certificateFaults pendingRisks
}

// A shelf is what is known of one database.
type shelf struct {
	db          pgserver.Database
	due         time.Time
	seen, lacks []pgserver.Lack // at the last look, and at the last two
}

// foresee examines the server while it has the role, until ctx ends.
func (a app) foresee(ctx context.Context, role pgserver.Role, risks *findings) {
	f := foresight{app: a, role: role, shelves: map[string]*shelf{"": {}}}
	defer a.clientSetup.Store(nil)
	for sleep.For(ctx, foresightTick) == nil {
		if sight, err := a.sight(ctx); err != nil || sight.Role != role || !sight.Ready {
			risks.set(ofNextStart)
			continue
		}
		_, _ = unlessHung(ctx, func() (none struct{}, _ error) { // it gives up only when ctx has ended
			s := a.server()
			a.storeSettings()
			f.lookAtNext(ctx, s, time.Now())
			if found := f.nextStartRisks(s); ctx.Err() == nil {
				risks.set(ofNextStart, found...)
				risks.set(ofLacks, f.lackRisks()...)
				f.checkClientSetup(ctx, s, time.Now(), risks)
				f.tryPassword(ctx, s, time.Now())
			}
			return none, nil
		})
	}
}

// lookAtNext looks at the database that has waited longest. A lack counts once two looks have found it, because a package
// may just be being upgraded.
func (f *foresight) lookAtNext(ctx context.Context, s pgserver.Server, now time.Time) {
	name := slices.MinFunc(slices.Sorted(maps.Keys(f.shelves)), func(a, b string) int { return f.shelves[a].due.Compare(f.shelves[b].due) })
	if !now.Before(f.shelves[""].due) { // a thousand databases must not hold up their list
		name = ""
	}
	sh := f.shelves[name]
	if now.Before(sh.due) {
		return
	}
	var found []pgserver.Lack
	var err error
	if name != "" {
		found, err = s.LacksIn(ctx, sh.db)
	} else {
		var list []pgserver.Database
		if list, found, err = s.ServerLacks(ctx); err == nil {
			f.shelve(list, now)
		}
	}
	if sh.due = now.Add(lookAgain); err != nil { // the last findings stay
		if name != "" && errors.Is(err, pgserver.ErrNoLogin) && len(sh.lacks) == 0 {
			sh.due = now.Add(afterRefusal)
		}
		return
	}
	sh.lacks = slices.DeleteFunc(slices.Clone(found), func(l pgserver.Lack) bool { return !slices.Contains(sh.seen, l) })
	if sh.seen = found; len(sh.lacks) < len(found) {
		sh.due = time.Time{}
	}
}

// shelve follows the list of databases.
func (f *foresight) shelve(list []pgserver.Database, now time.Time) {
	shelves := map[string]*shelf{"": f.shelves[""]}
	for _, db := range list {
		if shelves[db.Name] = f.shelves[db.Name]; shelves[db.Name] == nil || shelves[db.Name].db.Directory != db.Directory {
			shelves[db.Name] = &shelf{due: now}
		}
		shelves[db.Name].db = db
	}
	f.shelves = shelves
}

func (f *foresight) lackRisks() (out []replica.Risk) {
	var lacks []pgserver.Lack
	for _, sh := range f.shelves {
		lacks = append(lacks, sh.lacks...)
	}
	slices.SortFunc(lacks, func(a, b pgserver.Lack) int { return strings.Compare(a.String(), b.String()) })
	for _, lack := range slices.Compact(lacks) {
		kind, primary := problem.DatabaseLacks, f.role == pgserver.Primary
		switch {
		case lack.Kind == pgserver.LacksOrder:
			kind = problem.CollationDiffers
		case lack.Kind == pgserver.LacksFiles && primary:
			kind = problem.DatabaseFilesLost
		case lack.Kind == pgserver.LacksFiles:
			kind = problem.StandbyFilesLost
		case !primary:
			kind = problem.StandbyCannotServe
		}
		out = append(out, replica.RiskOf(kind.New().With("subject", lack.String())).Waivable(problem.CheckLikeHolder, lack.String()))
	}
	return out
}

func (f *foresight) nextStartRisks(s pgserver.Server) []replica.Risk {
	var h *pgserver.Hindrance
	if !errors.Is(s.Unread, pgserver.ErrNoAnswer) { // it might wait for the same file
		h = s.NextStart()
	}
	before := f.hindered
	if f.hindered = h != nil || s.Unread != nil; !f.hindered || !before {
		return nil
	}
	if h == nil {
		return []replica.Risk{unreadRisk(s.Layout)}
	}
	kind := problem.StartHindered
	if h.Command != "" {
		kind = problem.StartHinderedByRights
	}
	return []replica.Risk{replica.RiskOf(kind.New().Because(h.Why).With("command", h.Command))}
}

// tryPassword tries the password that the primary's node will need as a standby. Any other refusal says nothing, because
// the rules need not let a node replicate from itself.
func (f *foresight) tryPassword(ctx context.Context, s pgserver.Server, now time.Time) {
	if v := f.view(); f.role != pgserver.Primary || !v.Online || len(others(v)) == 0 || now.Before(f.passwordDue) {
		return
	}
	reach, err := s.TryReplication(ctx)
	switch f.passwordDue = now.Add(lookAgain); {
	case ctx.Err() != nil:
	case reach == pgserver.WrongPassword && s.StandbysNeedPassword(ctx):
		f.primaryRisks.set(ofPassword, replica.RiskOf(problem.PasswordOutdated.New().From(err)))
	case reach == pgserver.WrongPassword, reach == pgserver.Refused:
		f.passwordDue = now.Add(afterRefusal)
		fallthrough
	default:
		f.primaryRisks.set(ofPassword)
	}
}

// reachRisks tries a standby's next connection. One that does not follow has many reasons to fail, which its report
// names. But no wait mends a password.
func reachRisks(ctx context.Context, s pgserver.Server, follows bool) []replica.Risk {
	kind := problem.ReplicationRefused
	reach, err := s.TryReplication(ctx)
	switch {
	case reach == pgserver.WrongPassword && !follows:
		kind = problem.PasswordRefused
	case reach == pgserver.Reached, !follows:
		return nil
	case reach == pgserver.Unanswered:
		kind = problem.ReplicationUnanswered
	}
	return []replica.Risk{replica.RiskOf(kind.New().From(err))}
}

func readOnlyRisk(group string, p pgserver.Profile) []replica.Risk {
	if !p.ReadOnly {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.DatabaseReadOnly.New()).Waivable(problem.CheckServiceAnswers, "writes to "+group)}
}
