package promotable

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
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
	role postgres.Role

	shelves     map[string]*shelf // by database; "" is the server as a whole
	hindered    bool
	passwordDue time.Time
	welcomeDue  time.Time
	unwelcome   suspicions
}

// A shelf is what is known of one database.
type shelf struct {
	db          postgres.Database
	due         time.Time
	seen, lacks []postgres.Lack // at the last look, and at the last two
}

// foresee examines the server while it has the role, until ctx ends.
func (a app) foresee(ctx context.Context, role postgres.Role, risks *findings) {
	f := foresight{app: a, role: role, shelves: map[string]*shelf{"": {}}}
	defer a.welcome.Store(nil)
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
				f.lookAtWelcome(ctx, s, time.Now(), risks)
				f.tryPassword(ctx, s, time.Now())
			}
			return none, nil
		})
	}
}

// lookAtNext looks at the database that has waited longest. A lack counts once two looks have found it, because a package
// may just be being upgraded.
func (f *foresight) lookAtNext(ctx context.Context, s postgres.Server, now time.Time) {
	name := slices.MinFunc(slices.Sorted(maps.Keys(f.shelves)), func(a, b string) int { return f.shelves[a].due.Compare(f.shelves[b].due) })
	if !now.Before(f.shelves[""].due) { // a thousand databases must not hold up their list
		name = ""
	}
	sh := f.shelves[name]
	if now.Before(sh.due) {
		return
	}
	var found []postgres.Lack
	var err error
	if name != "" {
		found, err = s.LacksIn(ctx, sh.db)
	} else {
		var list []postgres.Database
		if list, found, err = s.ServerLacks(ctx); err == nil {
			f.shelve(list, now)
		}
	}
	if sh.due = now.Add(lookAgain); err != nil { // the last findings stay
		if name != "" && errors.Is(err, postgres.ErrNoLogin) && len(sh.lacks) == 0 {
			sh.due = now.Add(afterRefusal)
		}
		return
	}
	sh.lacks = slices.DeleteFunc(slices.Clone(found), func(l postgres.Lack) bool { return !slices.Contains(sh.seen, l) })
	if sh.seen = found; len(sh.lacks) < len(found) {
		sh.due = time.Time{}
	}
}

// shelve follows the list of databases.
func (f *foresight) shelve(list []postgres.Database, now time.Time) {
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
	var lacks []postgres.Lack
	for _, sh := range f.shelves {
		lacks = append(lacks, sh.lacks...)
	}
	slices.SortFunc(lacks, func(a, b postgres.Lack) int { return strings.Compare(a.String(), b.String()) })
	for _, lack := range slices.Compact(lacks) {
		kind, primary := cause.DatabaseLacks, f.role == postgres.Primary
		switch {
		case lack.Kind == postgres.LacksOrder:
			kind = cause.CollationDiffers
		case lack.Kind == postgres.LacksFiles && primary:
			kind = cause.DatabaseFilesLost
		case lack.Kind == postgres.LacksFiles:
			kind = cause.StandbyFilesLost
		case !primary:
			kind = cause.StandbyCannotServe
		}
		out = append(out, replica.RiskOf(kind.New().With("subject", lack.String())).Waivable(cause.CheckLikeHolder, lack.String()))
	}
	return out
}

func (f *foresight) nextStartRisks(s postgres.Server) []replica.Risk {
	var h *postgres.Hindrance
	if !errors.Is(s.Unread, postgres.ErrNoAnswer) { // it might wait for the same file
		h = s.NextStart()
	}
	before := f.hindered
	if f.hindered = h != nil || s.Unread != nil; !f.hindered || !before {
		return nil
	}
	if h == nil {
		return []replica.Risk{unreadRisk(s.Layout)}
	}
	kind := cause.StartHindered
	if h.Command != "" {
		kind = cause.StartHinderedByRights
	}
	return []replica.Risk{replica.RiskOf(kind.New().Because(h.Why).With("command", h.Command))}
}

// tryPassword tries the password that the primary's node will need as a standby. Any other refusal says nothing, because
// the rules need not let a node replicate from itself.
func (f *foresight) tryPassword(ctx context.Context, s postgres.Server, now time.Time) {
	if v := f.view(); f.role != postgres.Primary || !v.Online || len(others(v)) == 0 || now.Before(f.passwordDue) {
		return
	}
	reach, err := s.TryReplication(ctx)
	switch f.passwordDue = now.Add(lookAgain); {
	case ctx.Err() != nil:
	case reach == postgres.WrongPassword && s.StandbysNeedPassword(ctx):
		f.primaryRisks.set(ofPassword, replica.RiskOf(cause.PasswordOutdated.New().From(err)))
	case reach == postgres.WrongPassword, reach == postgres.Refused:
		f.passwordDue = now.Add(afterRefusal)
		fallthrough
	default:
		f.primaryRisks.set(ofPassword)
	}
}

// reachRisks tries a standby's next connection. One that does not follow has many reasons to fail, which its report
// names. But no wait mends a password.
func reachRisks(ctx context.Context, s postgres.Server, follows bool) []replica.Risk {
	kind := cause.ReplicationRefused
	reach, err := s.TryReplication(ctx)
	switch {
	case reach == postgres.WrongPassword && !follows:
		kind = cause.PasswordRefused
	case reach == postgres.Reached, !follows:
		return nil
	case reach == postgres.Unanswered:
		kind = cause.ReplicationUnanswered
	}
	return []replica.Risk{replica.RiskOf(kind.New().From(err))}
}

func readOnlyRisk(group string, p postgres.Profile) []replica.Risk {
	if !p.ReadOnly {
		return nil
	}
	return []replica.Risk{replica.RiskOf(cause.DatabaseReadOnly.New()).Waivable(cause.CheckServiceAnswers, "writes to "+group)}
}
