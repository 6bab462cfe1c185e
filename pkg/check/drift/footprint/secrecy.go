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

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A secret is a file that other users may not read, whatever it holds. If another node lets more users at it, that is a
// leak, and many servers refuse such a file.

const rootUser, rootGroup, allUsers = "user root", "group root", "all users"

type accountID struct {
	id    uint32
	group bool
}

func maySecret(f *drift.File, e *entry) bool {
	return e.is(unix.S_IFREG) && (f.Role == drift.Config || f.Role == drift.Input && f.Form != formProgram && !shellscript.OfSystem(e.real))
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
	return subjectOf(drift.Account{Name: l.nameOf(id, group), Group: group})
}

func (l *Look) secrecy(e *entry) drift.Secrecy {
	s := drift.Secrecy{Users: drift.Everybody}
	for dir := filepath.Dir(e.real); dir != "/"; dir = filepath.Dir(dir) {
		if l.at(dir).mode&mayExecute == 0 {
			s.Behind = dir
		}
	}
	byMode, byList := l.usersOf(e)
	if s.Listed = strings.Join(byList, ","); e.mode&mayRead == 0 {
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
func beyond(open, closed drift.Secrecy, accounts []drift.Account) []string {
	if closed.Users == drift.Everybody {
		return nil
	} else if open.Users == drift.Everybody {
		return []string{allUsers}
	}
	users, allowed := strings.Split(open.Users, ","), append(strings.Split(closed.Users, ","), rootUser, rootGroup)
	owned := slices.ContainsFunc(accounts, func(a drift.Account) bool { return subjectOf(a) == users[0] })
	for _, a := range accounts {
		if !a.Group || !owned {
			allowed = append(allowed, subjectOf(a))
		}
	}
	return slices.DeleteFunc(users, func(who string) bool { return slices.Contains(allowed, who) })
}

// copyCloses reports whether the mode and the owner of one version would close the other, and let nobody new at it. A copy
// leaves an access list alone.
func copyCloses(open, closed drift.Secrecy, accounts []drift.Account) bool {
	listed := strings.Split(open.Listed, ",")
	return len(beyond(closed, open, accounts)) == 0 &&
		!slices.ContainsFunc(beyond(open, closed, accounts), func(who string) bool { return slices.Contains(listed, who) })
}

// addOpenness finds a secret that is more open on a node, or on each in another way. A finding has one ID, whichever node
// is the holder. key is what is wrong with the file as a key.
func (c *comparison) addOpenness(ctx context.Context, d *drift.Description, want drift.File, key drift.Difference) {
	e := c.at(want.Path)
	if want.Secrecy.Users == "" || !e.is(unix.S_IFREG) {
		c.add(key)
		return
	}
	here, there, weight := c.secrecy(e), want.Secrecy, min(weigh(want), drift.Likely)
	closesHere := c.closable(want, e) && copyCloses(here, there, d.Accounts)
	key.Copies = key.Copies && closesHere
	c.add(key)
	if more := phrase.And(beyond(here, there, d.Accounts)); more != "" && !key.OpenHere {
		c.add(drift.Difference{Subject: want.Path, Weight: weight, Aspect: "open to " + more, OpenHere: true, Copies: closesHere,
			Fault: fmt.Sprintf("is open to %s (%s), but not on %s (%s)", more, c.rightsOf(e), c.holder, there.Rights)})
	}
	usable := func() bool { return c.rights(ctx, want).Fault == "" } // or else the holder's rights are needed
	if more := phrase.And(beyond(there, here, d.Accounts)); more != "" && usable() {
		c.add(drift.Difference{Subject: want.Path, Weight: weight, Aspect: "open to " + more, ClosedSince: max(e.changed, e.linked),
			Copies: c.closable(want, e) && copyCloses(there, here, d.Accounts),
			Fault:  fmt.Sprintf("is open to %s on %s, but not here (%s)", more, c.holder, here.Rights)})
	}
	x := drift.Difference{Subject: cmp.Or(there.Behind, here.Behind), Weight: weight, Aspect: "open to " + allUsers}
	switch {
	case want.Role != drift.Config || want.Optional || here.Users != drift.Everybody || there.Users != drift.Everybody:
	case slices.ContainsFunc(c.found, func(y drift.Difference) bool { return y.Subject == x.Subject && y.Aspect == x.Aspect }):
	case there.Behind != "" && here.Behind == "":
		x.OpenHere, x.Fault = true, "lets all users read "+want.Path+", but not on "+c.holder
	case here.Behind != "" && there.Behind == "" && usable():
		x.ClosedSince, x.Fault = c.at(x.Subject).changed, "lets all users read "+want.Path+" on "+c.holder+", but not here"
	}
	c.add(x)
}

// closable reports whether a copy could give a file the rights that it has on the other node.
func (c *comparison) closable(want drift.File, e *entry) bool {
	return !want.Link && !e.link && c.onlyRoots(filepath.Dir(want.Path))
}
