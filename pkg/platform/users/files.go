package users

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// Files are the accounts in /etc/passwd and /etc/group. A file that cannot be read has none.
type Files struct{ root string }

// Local is this machine's files.
var Local Files

func (k Kind) database() string {
	if k == Group {
		return "group"
	}
	return "passwd"
}

func (f Files) read(name string) string {
	text, _ := os.ReadFile(f.root + "/etc/" + name)
	return string(text)
}

// entries yields the accounts in the format of the files and of getent, each group with its members. It skips comments,
// and the lines with + and - that refer to a directory.
func entries(kind Kind, text string) iter.Seq2[Account, string] {
	return func(yield func(Account, string) bool) {
		for line := range strings.Lines(text) {
			f := strings.Split(strings.TrimSpace(line), ":")
			if len(f) < 4 || f[0] == "" || strings.ContainsAny(f[0][:1], "#+-") {
				continue
			}
			a, members := Account{Name: f[0]}, f[3]
			var err error
			if a.ID, err = strconv.Atoi(f[2]); err == nil && kind == User {
				a.Group, err = strconv.Atoi(f[3])
				if members = ""; len(f) > 5 {
					a.Home = f[max(5, len(f)-2)] // a directory may have a colon in the full name
				}
				if len(f) > 6 {
					a.Shell = f[len(f)-1]
				}
			}
			if err == nil && !yield(a, members) {
				return
			}
		}
	}
}

func (f Files) first(kind Kind, matches func(Account) bool) (Account, bool) {
	for a := range entries(kind, f.read(kind.database())) {
		if matches(a) {
			return a, true
		}
	}
	return Account{}, false
}

// ByName finds a local account.
func (f Files) ByName(kind Kind, name string) (Account, bool) {
	return f.first(kind, func(a Account) bool { return a.Name == name })
}

// ByID finds the first local account with a number.
func (f Files) ByID(kind Kind, id int) (Account, bool) {
	return f.first(kind, func(a Account) bool { return a.ID == id })
}

// Names maps the numbers of all local accounts to their names.
func (f Files) Names(kind Kind) map[string]string {
	names := map[string]string{}
	for a := range entries(kind, f.read(kind.database())) {
		names[strconv.Itoa(a.ID)] = a.Name
	}
	return names
}

// Groups returns a user's primary group, and the local groups that list the user.
func (f Files) Groups(user Account) []int {
	groups := []int{user.Group}
	for g, members := range entries(Group, f.read("group")) {
		if slices.Contains(strings.Split(members, ","), user.Name) && !slices.Contains(groups, g.ID) {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// NoShell says why su could not run a command with the user's shell, or returns "".
func (f Files) NoShell(user Account) string {
	if name := filepath.Base(user.Shell); name == "nologin" || name == "false" {
		return "has the shell " + user.Shell
	}
	if _, err := os.Stat(f.root + user.Shell); filepath.IsAbs(user.Shell) && errors.Is(err, fs.ErrNotExist) {
		return "lacks its shell " + user.Shell
	}
	return ""
}

// Expired says what has expired of a local user, or returns "".
func (f Files) Expired(name string, now time.Time) string {
	switch account, password := f.Ends(name); {
	case !account.IsZero() && !now.Before(account):
		return "has expired"
	case !password.IsZero() && !now.Before(password):
		return "has a password that has expired"
	}
	return ""
}

// Ends returns from when su refuses a local user, because of its account and of its password. A zero time means never. The
// fields are those of shadow(5).
func (f Files) Ends(name string) (account, password time.Time) {
	const changed, longest, ends = 2, 4, 7
	day := func(n int) time.Time { return time.Unix(int64(n)*24*60*60, 0) }
	for line := range strings.Lines(f.read("shadow")) {
		fields := strings.Split(line, ":")
		if fields[0] != name || len(fields) <= ends {
			continue
		}
		days := func(i int) int {
			if n, err := strconv.Atoi(fields[i]); err == nil {
				return n
			}
			return -1 // an empty field turns the rule off
		}
		if days(ends) >= 0 {
			account = day(days(ends))
		}
		if days(changed) == 0 {
			password = day(0)
		} else if days(changed) > 0 && days(longest) >= 0 {
			password = day(days(changed) + days(longest) + 1)
		}
	}
	return account, password
}

// allGroups reports whether the machine takes memberships from no directory. systemd's module is on nearly every machine,
// and serves users that it makes up for units.
func (f Files) allGroups() bool {
	for line := range strings.Lines(f.read("nsswitch.conf")) {
		line, _, _ = strings.Cut(line, "#")
		database, sources, _ := strings.Cut(strings.TrimSpace(line), ":")
		if database != "group" && database != "initgroups" {
			continue
		}
		for source := range strings.FieldsSeq(sources) {
			if source != "files" && source != "systemd" && !strings.ContainsAny(source, "[=]") {
				return false
			}
		}
	}
	return !host.OnAIX() && f.read("nsswitch.conf") != ""
}
