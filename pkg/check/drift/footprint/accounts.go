package footprint

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

const directoryLimit = 3 * time.Second

// ErrNoAccount means that the system is sure that it has no such user or group.
var ErrNoAccount = errors.New("there is no such account")

// A Directory knows the machine's users and groups.
type Directory interface {
	// Name returns the name of an account that every node should have, or "".
	Name(id uint32, group bool) string
	// Find returns the number of an account and, for a local user, the numbers of all its groups.
	Find(ctx context.Context, name string, group bool) (id uint32, groups []uint32, err error)
	// Closed says why su could not run a command as a user, or returns "". hasShell means that it is meant to.
	Closed(ctx context.Context, name string) (why string, hasShell bool)
	// Ends returns when the account and the password of a user expire, or zero times.
	Ends(name string) (account, password time.Time)
}

type user struct {
	id     uint32
	groups []uint32
	err    error
}

// user looks a user up once. The empty name is root.
func (l *Look) user(ctx context.Context, name string) user {
	u, known := l.users[name]
	if !known && name != "" {
		u.id, u.groups, u.err = l.m.Directory.Find(ctx, name, false)
		l.users[name] = u
	}
	return u
}

func subjectOf(a drift.Account) string {
	if a.Group {
		return "group " + a.Name
	}
	return "user " + a.Name
}

// compareAccount cares for the number only if the group has storage, whose files belong to numbers.
func (l *Look) compareAccount(ctx context.Context, a drift.Account, holder string) drift.Difference {
	id, _, err := l.m.Directory.Find(ctx, a.Name, a.Group)
	d := drift.Difference{Subject: subjectOf(a), Weight: drift.Likely}
	switch {
	case errors.Is(err, ErrNoAccount):
		if d.Fault, d.Aspect = "does not exist", "existence"; a.Vital {
			d.Weight = drift.Certain
		}
	case err != nil:
		if d.Fault, d.Aspect = "cannot be looked up: "+err.Error(), "directory"; !a.Group {
			d.Weight = drift.WhileItLasts
		}
	case id != a.ID && a.Shared:
		d.Fault = fmt.Sprintf("has the number %d, but %d on %s, and files on shared storage belong to numbers", id, a.ID, holder)
		d.Aspect = fmt.Sprint("number ", min(id, a.ID), max(id, a.ID))
		// The owner of a file can use it whatever its group, but pg_ctlcluster refuses a group that has no name.
		if a.Group && l.m.Directory.Name(a.ID, true) != "" {
			d.Weight = drift.Note
		} else if a.Owner && a.Vital {
			d.Weight = drift.Certain
		}
	case a.Login:
		if why, _ := l.m.Directory.Closed(ctx, a.Name); why != "" {
			d.Fault, d.Aspect, d.Weight = why+", so su cannot start the application", "login", drift.WhileItLasts
		}
	}
	return d
}

// systemDirectory starts no process for a local account.
type systemDirectory struct{}

func kindOf(group bool) users.Kind {
	if group {
		return users.Group
	}
	return users.User
}

func (systemDirectory) Name(id uint32, group bool) string {
	const firstDynamic, lastDynamic = 61184, 65519 // systemd makes these up for a running unit (DynamicUser=)
	a, local := users.Local.ByID(kindOf(group), int(id))
	if !local && (id < firstDynamic || id > lastDynamic) {
		a, _ = users.System.ByID(context.Background(), kindOf(group), int(id)) // it has its own time limit
	}
	return a.Name
}

func (systemDirectory) Find(ctx context.Context, name string, group bool) (uint32, []uint32, error) {
	ctx, cancel := context.WithTimeout(ctx, directoryLimit)
	defer cancel()
	a, err := users.System.Confirmed().ByName(ctx, kindOf(group), name)
	if errors.Is(err, users.ErrNotFound) {
		return 0, nil, ErrNoAccount
	} else if err != nil {
		return 0, nil, users.ErrSilent
	}
	var groups []uint32
	if _, local := users.Local.ByName(users.User, name); local && !group {
		for _, id := range users.Local.Groups(a) {
			groups = append(groups, uint32(id))
		}
	}
	return uint32(a.ID), groups, nil
}

func (systemDirectory) Closed(ctx context.Context, name string) (why string, hasShell bool) {
	a, err := users.System.ByName(ctx, users.User, name)
	if err != nil {
		return "", false // Find reports that
	}
	if why = users.Local.NoShell(a); why != "" {
		return why, false
	}
	return users.Local.Expired(name, time.Now()), true
}

func (systemDirectory) Ends(name string) (account, password time.Time) { return users.Local.Ends(name) }

// endingLogins lists the users whose account or password expires within two weeks, whichever comes first.
func (l *Look) endingLogins(names []string) (list []drift.Expiry) {
	for _, name := range names {
		account, password := l.m.Directory.Ends(name)
		x := drift.Expiry{Path: subjectOf(drift.Account{Name: name}), At: account}
		if x.Password = account.IsZero() || !password.IsZero() && password.Before(account); x.Password {
			x.At = password
		}
		if x.Past = !l.now.Before(x.At); !x.At.IsZero() && x.At.Before(l.now.Add(problem.Notice)) {
			list = append(list, x)
		}
	}
	return list
}

func number(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err
}
