package footprint

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/internal/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/internal/phrase"
	"github.com/holdfast-ha/holdfast/pkg/look"
	"github.com/holdfast-ha/holdfast/pkg/shellscript"
)

// A secret is a file that other users may not read, whatever it holds. If another node lets more users at it, that is a
// leak, and many servers refuse such a file.

const rootUser, allUsers = "user root", "all users"

type accountID struct {
	id    uint32
	group bool
}

func maySecret(f *File, e *entry) bool {
	return e.is(unix.S_IFREG) && (f.Role == Config || f.Role == Input && f.Form != formProgram && !shellscript.OfSystem(e.real))
}

func (l *Look) nameOf(id uint32, group bool) string {
	name, known := l.named[accountID{id, group}]
	if !known && id != 0 {
		name = cmp.Or(l.m.Directory.Name(id, group), strconv.Itoa(int(id)))
		l.named[accountID{id, group}] = name
	}
	return cmp.Or(name, "root")
}

func (l *Look) who(id uint32, group bool) string {
	return subjectOf(Account{Name: l.nameOf(id, group), Group: group})
}

func (l *Look) secrecy(e *entry) look.Secrecy {
	s := look.Secrecy{Users: look.Everybody}
	for dir := filepath.Dir(e.real); dir != "/"; dir = filepath.Dir(dir) {
		if l.at(dir).mode&mayExecute == 0 {
			s.Behind = dir
		}
	}
	if e.mode&mayRead == 0 {
		byMode, byList := l.usersOf(e)
		s.Users, s.Rights = strings.Join(slices.Concat(byMode, byList), ","), l.rightsOf(e)
	}
	return s
}

// usersOf lists those who may read or write a file, apart from the others.
func (l *Look) usersOf(e *entry) (byMode, byList []string) {
	const uses = mayRead | mayWrite
	a := fileattr.Attributes{Mode: e.mode, List: fileattr.ListAt(l.m.Root + e.real)}
	if byMode = []string{l.who(e.uid, false)}; a.Permissions()>>3&uses != 0 {
		byMode = append(byMode, l.who(e.gid, true))
	}
	for i := 0; a.List != nil && i < len(a.List.Named); i++ {
		if x := a.List.Named[i]; x.Rights&(e.mode>>3)&uses != 0 {
			byList = append(byList, l.who(x.ID, x.IsGroup))
		}
	}
	return byMode, byList
}

func (l *Look) rightsOf(e *entry) string {
	return fmt.Sprintf("mode %04o, owner %s:%s%s", e.mode&0o777, l.nameOf(e.uid, false), l.nameOf(e.gid, true),
		phrase.If(fileattr.ListAt(l.m.Root+e.real) != nil, ", with an access list"))
}

// beyond lists those who may use one version of a secret and not the other. An application's own user never counts, and
// its group only if the user owns the file, and so does not need the group.
func beyond(open, closed look.Secrecy, accounts []Account) []string {
	if closed.Users == look.Everybody {
		return nil
	} else if open.Users == look.Everybody {
		return []string{allUsers}
	}
	users, allowed := strings.Split(open.Users, ","), append(strings.Split(closed.Users, ","), rootUser)
	owned := slices.ContainsFunc(accounts, func(a Account) bool { return subjectOf(a) == users[0] })
	for _, a := range accounts {
		if !a.Group || !owned {
			allowed = append(allowed, subjectOf(a))
		}
	}
	return slices.DeleteFunc(users, func(who string) bool { return slices.Contains(allowed, who) })
}

// addOpenness finds a secret that is more open on one of the nodes. It has one ID, whichever of them is the holder.
func (c *comparison) addOpenness(ctx context.Context, d *Description, want File) {
	e := c.at(want.Path)
	if want.Secrecy.Users == "" || !e.is(unix.S_IFREG) {
		return
	}
	here, there := c.secrecy(e), want.Secrecy
	x := Difference{Subject: want.Path, Weight: min(weigh(want), Likely)}
	if more := beyond(here, there, d.Accounts); len(more) > 0 {
		_, byList := c.usersOf(e)
		x.OpenHere, x.Aspect = true, "open to "+phrase.And(more)
		x.Copies = c.closable(want, e) && !slices.ContainsFunc(more, func(who string) bool { return slices.Contains(byList, who) })
		x.Fault = fmt.Sprintf("is %s (%s), but not on %s (%s)", x.Aspect, c.rightsOf(e), c.holder, there.Rights)
	} else if more = beyond(there, here, d.Accounts); len(more) > 0 && c.rights(ctx, want).Fault == "" {
		x.ClosedSince, x.Aspect, x.Copies = max(e.changed, e.linked), "open to "+phrase.And(more), c.closable(want, e)
		x.Fault = fmt.Sprintf("is %s on %s, but not here (%s)", x.Aspect, c.holder, here.Rights)
	} else if dir := there.Behind; dir != "" && here.Behind == "" && here.Users == look.Everybody && want.Role == Config && !want.Optional {
		x.Subject, x.OpenHere, x.Aspect = dir, true, "open to "+allUsers
		x.Fault = "lets all users read " + want.Path + ", but not on " + c.holder
		if slices.ContainsFunc(c.found, func(y Difference) bool { return y.Subject == dir && y.OpenHere }) {
			return
		}
	}
	c.add(x)
}

// closable reports whether a copy could give a file the rights that it has on the other node.
func (c *comparison) closable(want File, e *entry) bool {
	return !want.Link && !e.link && c.onlyRoots(filepath.Dir(want.Path))
}
