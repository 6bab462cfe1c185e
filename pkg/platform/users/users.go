// Package users is the one place that looks up the machine's users and groups. A program without cgo cannot call the
// system's name services, so this package reads the local files, and starts the system's commands for the rest.
//
// Those commands cannot tell an account that does not exist from a directory that is down: both are "not found". So an
// account that the directory has named once is remembered, and its absence then counts as silence.
package users

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

var (
	// ErrNotFound means that the system does not know an account, and never did as far as this node remembers.
	ErrNotFound = errors.New("the system does not know it")
	// ErrSilent means that it is unknown whether an account exists.
	ErrSilent = errors.New("the directory of users does not answer")
)

// An Account is a user or a group.
type Account struct {
	Name string `json:"name"`
	ID   int    `json:"id"`
	// Only a user has these.
	Group int    `json:"group,omitempty"`
	Home  string `json:"home,omitempty"`
	Shell string `json:"shell,omitempty"`
}

// A Kind is users or groups.
type Kind string

// The kinds.
const (
	User  Kind = "user"
	Group Kind = "group"
)

// A Directory looks up accounts within a time limit. It is safe for concurrent use. It may wait for a disk or a program,
// so the daemon's loop must not call it.
type Directory struct {
	files     Files
	memory    *memory
	confirmed bool
}

var (
	// System serves the program's own work.
	System = Directory{memory: newMemory(askSystem, 0)}
	// Callers serves look-ups that anybody can cause, so it starts few programs, and delays none of System's.
	Callers = Directory{memory: newMemory(askSystem, callersRation)}.Confirmed()
)

// Confirmed returns a view that gives only recent answers, and waits for them. Otherwise an account's last known numbers
// stand in for a silent directory, which is right for running an application and wrong for granting a right.
func (d Directory) Confirmed() Directory { d.confirmed = true; return d }

// ByName finds an account. A local one costs no process.
func (d Directory) ByName(ctx context.Context, kind Kind, name string) (Account, error) {
	if a, ok := d.files.ByName(kind, name); ok {
		return a, nil
	}
	if _, err := strconv.Atoi(strings.TrimSpace(name)); err == nil || name == "" || name[0] == '-' {
		return Account{}, fmt.Errorf("%s %s: %w", kind, name, ErrNotFound) // the commands would read a number or an option
	}
	return d.find(ctx, question{Kind: kind, Key: name})
}

// ByID is like ByName, for a number.
func (d Directory) ByID(ctx context.Context, kind Kind, id int) (Account, error) {
	if a, ok := d.files.ByID(kind, id); ok {
		return a, nil
	}
	return d.find(ctx, question{Kind: kind, Key: strconv.Itoa(id), Asks: forName})
}

func (d Directory) find(ctx context.Context, q question) (Account, error) {
	a, err := d.memory.get(ctx, q, d.confirmed, nil)
	if err != nil {
		return Account{}, fmt.Errorf("%s %s: %w", q.Kind, q.Key, err)
	}
	return a.Account, nil
}

// ID returns the number that a name or a number stands for.
func (d Directory) ID(ctx context.Context, kind Kind, name string) (int, error) {
	if id, err := strconv.Atoi(name); err == nil {
		return id, nil
	}
	a, err := d.ByName(ctx, kind, name)
	return a.ID, err
}

// Groups returns the numbers of all groups of a user. It asks the system also for a local user, because a directory's
// group may have local members. If that fails, the local groups remain, and the error says so.
func (d Directory) Groups(ctx context.Context, user Account) ([]int, error) {
	local := d.files.Groups(user)
	if d.files.allGroups() {
		return local, nil
	}
	var meanwhile *answer
	if _, ok := d.files.ByName(User, user.Name); ok {
		meanwhile = &answer{}
	}
	a, err := d.memory.get(ctx, question{Kind: User, Key: user.Name, Asks: forGroups}, d.confirmed, meanwhile)
	if err != nil {
		return local, fmt.Errorf("the groups of user %s: %w", user.Name, err)
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(local, a.Groups)))), nil
}

// Remember keeps the directory's answers in a file, so that they outlast a restart while the directory is down. Call it
// before the first look-up. The look-ups work also after an error.
func (d Directory) Remember(file string) error { return d.memory.open(file) }

// Current returns the name of the user who runs this program, or "uid N", for records.
func Current() string {
	if a, ok := Local.ByID(User, os.Getuid()); ok {
		return a.Name
	}
	if name := os.Getenv("USER"); name != "" {
		return name
	}
	ctx, cancel := context.WithTimeout(context.Background(), patienceIfKnown)
	defer cancel()
	if a, err := System.ByID(ctx, User, os.Getuid()); err == nil {
		return a.Name
	}
	return "uid " + strconv.Itoa(os.Getuid())
}
