package footprint

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	osuser "os/user"
	"strconv"
	"strings"
	"time"
)

const directoryLimit = 3 * time.Second

// ErrNoAccount means that the system is sure that it has no such user or group.
var ErrNoAccount = errors.New("there is no such account")

// A Directory knows the machine's users and groups.
type Directory interface {
	// Name returns the name of a local account, or "".
	Name(id uint32, group bool) string
	// Find returns the number of an account and, for a local user, the numbers of all its groups.
	Find(ctx context.Context, name string, group bool) (id uint32, groups []uint32, err error)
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

func (a Account) subject() string {
	if a.Group {
		return "group " + a.Name
	}
	return "user " + a.Name
}

// compareAccount cares for the number only if the group has storage, whose files belong to numbers.
func (l *Look) compareAccount(ctx context.Context, a Account, holder string) (d Difference, err error) {
	id, _, err := l.m.Directory.Find(ctx, a.Name, a.Group)
	d = Difference{Subject: a.subject(), Weight: Likely}
	switch {
	case errors.Is(err, ErrNoAccount):
		if d.Fault = "does not exist"; a.Vital {
			d.Weight = Certain
		}
	case err != nil:
		return d, fmt.Errorf("%s: %w", d.Subject, err)
	case id != a.ID && a.Shared:
		d.Fault = fmt.Sprintf("has the number %d, but %d on %s, and files on shared storage belong to numbers", id, a.ID, holder)
		// The owner of a file can use it whatever its group, but pg_ctlcluster refuses a group that has no name.
		if a.Group && l.m.Directory.Name(a.ID, true) != "" {
			d.Weight = Note
		} else if a.Owner && a.Vital {
			d.Weight = Certain
		}
	}
	return d, nil
}

// systemDirectory reads the local files, and asks getent for an account that they lack.
type systemDirectory struct{}

func (systemDirectory) Name(id uint32, group bool) string {
	number := strconv.FormatUint(uint64(id), 10)
	if !group {
		if u, err := osuser.LookupId(number); err == nil {
			return u.Username
		}
	} else if g, err := osuser.LookupGroupId(number); err == nil {
		return g.Name
	}
	return ""
}

func (systemDirectory) Find(ctx context.Context, name string, group bool) (uint32, []uint32, error) {
	if group {
		if g, err := osuser.LookupGroup(name); err == nil {
			id, err := number(g.Gid)
			return id, nil, err
		}
		return getent(ctx, "group", name)
	}
	u, err := osuser.Lookup(name)
	if err != nil {
		return getent(ctx, "passwd", name)
	}
	var groups []uint32
	list, _ := u.GroupIds() // without them, the user's access is not compared
	for _, text := range list {
		if id, err := number(text); err == nil {
			groups = append(groups, id)
		}
	}
	id, err := number(u.Uid)
	return id, groups, err
}

func getent(ctx context.Context, database, name string) (uint32, []uint32, error) {
	const notFound = 2 // getent(1)
	ctx, cancel := context.WithTimeout(ctx, directoryLimit)
	defer cancel()
	out, err := exec.CommandContext(ctx, "/usr/bin/getent", "--", database, name).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == notFound {
		return 0, nil, ErrNoAccount
	}
	fields := strings.Split(string(out), ":")
	if err != nil || len(fields) < 3 {
		return 0, nil, errors.New("the directory of users gives no answer")
	}
	id, err := number(fields[2])
	return id, nil, err
}

func number(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err
}
