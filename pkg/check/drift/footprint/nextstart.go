package footprint

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// What is on a group's disk is the same for all nodes, so no comparison finds a change there that the next start refuses.

const maxRemembered = 100

// ChangedRights finds the owners and modes with which a start may fail. It returns the starts for the next look, with one
// for each application that is new.
func (s *Storage) ChangedRights(ctx context.Context, known []drift.Start) (found []drift.Difference, starts []drift.Start) {
	for _, a := range s.applications() {
		dir := s.at(a.Running.Directory)
		if dir.place != onStorage || !dir.is(unix.S_IFDIR) {
			continue
		}
		u := s.userOf(ctx, a)
		i := slices.IndexFunc(known, func(x drift.Start) bool { // the time of a process is worked out anew each time
			_, same := x.Rights[dir.real]
			return same && x.Oldest == a.Running.Oldest && x.Began.Sub(a.Running.Began).Abs() < time.Minute
		})
		if i < 0 {
			starts = append(starts, s.started(a, dir, u))
			continue
		}
		starts = append(starts, known[i])
		changed := map[string]drift.Difference{}
		for path, was := range known[i].Rights {
			if fault := s.unfit(s.at(path), was, u, path == dir.real); fault != "" {
				changed[path] = drift.Difference{Subject: path, Fault: fault, Weight: drift.Likely, Aspect: fmt.Sprint("access ", s.at(path).uid, s.at(path).mode)}
			}
		}
		if d, whole := changed[dir.real]; whole { // it stands for what is in it
			changed = map[string]drift.Difference{dir.real: d}
		}
		found = append(found, sortedByKey(changed)...)
	}
	return found, starts
}

// userOf returns root if one of the application's processes is root's.
func (s *Storage) userOf(ctx context.Context, a *drift.Application) user {
	if len(a.Running.Users) == 0 || slices.Contains(a.Running.Users, 0) {
		return user{}
	}
	u := s.look.user(ctx, s.look.m.Directory.Name(a.Running.Users[0], false))
	return user{id: a.Running.Users[0], groups: slices.Concat(u.groups, a.Running.Groups), err: u.err}
}

func (s *Storage) started(a *drift.Application, dir *entry, u user) drift.Start {
	x := drift.Start{Oldest: a.Running.Oldest, Began: a.Running.Began, Rights: map[string]drift.Rights{}}
	note := func(path string) {
		if e := s.at(path); e.exists && e.place == onStorage && len(x.Rights) < maxRemembered {
			x.Rights[path] = drift.Rights{Owner: e.uid, Mode: e.mode & 0o777, Access: s.look.access(e, u)}
		}
	}
	note(dir.real)
	for _, e := range s.list(dir) {
		name := "/" + e.Name()
		if ending.MatchString(name) || privateKeyName.MatchString(name) || name[1] != '.' && !noData.MatchString(name) && !logLike.MatchString(name) &&
			!isLeftover(e.Name()) && !document.MatchString(name) {
			note(dir.real + name)
		}
	}
	return x
}

var privateKeyName = regexp.MustCompile(`[./_-]key(\.pem)?$`)

// unfit accepts what administrators do on ordinary days, such as letting a group read.
func (s *Storage) unfit(e *entry, was drift.Rights, u user, working bool) string {
	mode, needs := e.mode&0o777, uint8(mayRead)
	if e.is(unix.S_IFDIR) {
		needs |= mayWrite | mayExecute
	}
	wide := uint32(0o027) // PostgreSQL refuses these for its directory, and many programs for a key
	if e.is(unix.S_IFREG) && e.uid != 0 && s.at(filepath.Dir(e.real)+"/PG_VERSION").exists {
		wide = 0o077 // it lets a group read only a key of root's
	}
	widened := was.Mode&wide == 0 && mode&wide != 0
	switch {
	case !e.exists || e.place != onStorage:
	case working && was.Owner == u.id && u.id != 0 && e.uid != u.id:
		return fmt.Sprintf("belongs to user %d, but belonged to user %d at the start", e.uid, was.Owner)
	case widened && (working && (was.Mode == 0o700 || s.at(e.real+"/PG_VERSION").exists) || e.is(unix.S_IFREG) && privateKeyName.MatchString(e.real)):
		return fmt.Sprintf("has the mode %04o, but had %04o at the start", mode, was.Mode)
	case u.err == nil && was.Access&needs&^s.look.access(e, u) != 0:
		return fmt.Sprintf("can no longer be used by user %d: at the start it had the mode %04o and belonged to user %d", u.id, was.Mode, was.Owner)
	}
	return ""
}

// Settings reads the configuration on the group's own disks. named are the files of this node that it names, which a standby
// must have too. untried says which no start has read yet, and changed when the last change was.
func (s *Storage) Settings() (named, untried []string, changed int64) {
	for _, a := range s.applications() {
		for _, path := range s.settingsOf(a) {
			e := s.at(path)
			if e.place != onStorage || !e.is(unix.S_IFREG) || e.size > maxText || !s.atRest() {
				continue
			}
			for _, name := range s.look.content(e).mentions {
				if file := s.at(name); file.place == onSystem && file.is(unix.S_IFREG) {
					named = append(named, name)
				}
			}
			if changed = max(changed, e.changed); changedDuring(a, e) {
				untried = append(untried, "whether a start accepts "+path+", which was changed since the last one")
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(named))), slices.Compact(slices.Sorted(slices.Values(untried))), changed
}

var settingsName = regexp.MustCompile(`\.(conf|cnf|cfg|ini|ya?ml|toml|properties)$`)

// settingsOf lists what may configure an application: what its command line names, and what lies where it works.
func (s *Storage) settingsOf(a *drift.Application) []string {
	paths := slices.Concat(a.Hints, a.Running.Arguments, a.Declared)
	if dir := s.at(a.Running.Directory); dir.place == onStorage {
		for _, e := range s.list(dir) {
			paths = append(paths, filepath.Join(dir.real, e.Name()))
		}
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return !settingsName.MatchString(path) })
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	return paths[:min(len(paths), maxRemembered)]
}
