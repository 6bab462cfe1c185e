// Package pkgdb asks dpkg and rpm which package a file belongs to, and whether it is still as it was installed.
package pkgdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// An Origin says how a file compares with its package.
type Origin string

const (
	Unowned Origin = "unowned"
	Intact  Origin = "intact"
	Changed Origin = "changed" // or missing
)

// A manager is one package manager. Both print the result of a verification in the same form.
type manager struct {
	database string
	owners   func(ctx context.Context, m manager, paths []string) (map[string]string, error)
	verify   []string
	options  []string // for each of its programs; tests name another root here
}

var (
	dpkg     = manager{database: "/var/lib/dpkg/status", owners: dpkgOwners, verify: []string{"/usr/bin/dpkg", "--verify", "--verify-format=rpm", "--"}}
	rpm      = manager{database: "/usr/bin/rpm", owners: rpmOwners, verify: []string{"/usr/bin/rpm", "--verify", "--nodeps", "--noscripts", "--"}}
	managers = []manager{dpkg, rpm}
)

func here() (manager, bool) {
	for _, m := range managers {
		if info, err := os.Stat(m.database); err == nil && info.Size() > 0 {
			return m, true
		}
	}
	return manager{}, false
}

// Owners returns the package of each path that has one.
func Owners(ctx context.Context, paths []string) (map[string]string, error) {
	m, _ := here()
	return m.ownersOf(ctx, paths)
}

func (m manager) ownersOf(ctx context.Context, paths []string) (map[string]string, error) {
	if paths = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !filepath.IsAbs(p) }); m.owners == nil || len(paths) == 0 {
		return map[string]string{}, nil
	}
	known, err := m.owners(ctx, m, paths)
	owners := map[string]string{}
	for _, path := range paths {
		for _, name := range spellings(path) {
			if known[name] != "" {
				owners[path] = known[name]
			}
		}
	}
	return owners, err
}

// Origins compares each path with its package. It reads all files of these packages.
func Origins(ctx context.Context, paths []string) (map[string]Origin, error) {
	m, _ := here()
	return m.origins(ctx, paths)
}

func (m manager) origins(ctx context.Context, paths []string) (map[string]Origin, error) {
	owners, err := m.ownersOf(ctx, paths)
	if err != nil {
		return nil, err
	}
	var report string
	if len(owners) > 0 {
		if report, err = m.output(ctx, slices.Concat(m.verify, slices.Compact(slices.Sorted(maps.Values(owners))))); err != nil {
			return nil, err
		}
	}
	changed, err := changedIn(report)
	if err != nil {
		return nil, fmt.Errorf("the output of %s --verify is not understood: %w", m.verify[0], err)
	}
	out := map[string]Origin{}
	for _, path := range paths {
		switch {
		case owners[path] == "":
			out[path] = Unowned
		case slices.ContainsFunc(spellings(path), func(p string) bool { return changed[p] }):
			out[path] = Changed
		default:
			out[path] = Intact
		}
	}
	return out, nil
}

// verified matches lines such as "??5?????? c /etc/x" and "missing     /usr/bin/y".
var verified = regexp.MustCompile(`^(missing|[.?A-Z5]{8,}) +(?:[a-zP] )?(/.*)`)

// changedIn finds the files with another size, digest or link target, and those whose digest could not be read.
func changedIn(report string) (map[string]bool, error) {
	changed := map[string]bool{}
	for line := range strings.Lines(report) {
		m := verified.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("%.200q", line)
		}
		if flags, path := m[1], m[2]; flags == "missing" || flags[2] != '.' || strings.ContainsAny(flags, "SL") {
			changed[path] = true
			if at := strings.LastIndex(path, " ("); at > 0 && strings.HasSuffix(path, ")") { // it may be a reason
				changed[path[:at]] = true
			}
		}
	}
	return changed, nil
}

// spellings lists the names under which a package may know a file, since /bin and /lib have become links into /usr.
func spellings(path string) []string {
	short := strings.TrimPrefix(path, "/usr")
	if !slices.ContainsFunc([]string{"/bin/", "/sbin/", "/lib/", "/lib64/"}, func(dir string) bool { return strings.HasPrefix(short, dir) }) {
		return []string{path}
	}
	return []string{short, "/usr" + short}
}

var pattern = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

func dpkgOwners(ctx context.Context, m manager, paths []string) (map[string]string, error) {
	command := []string{"/usr/bin/dpkg-query", "--search", "--"}
	for _, path := range paths {
		for _, name := range spellings(path) {
			command = append(command, pattern.Replace(name))
		}
	}
	text, err := m.output(ctx, command)
	owners := map[string]string{}
	for line := range strings.Lines(text) { // "a:amd64, b: /path", or a sentence about a diversion
		names, name, ok := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		if !ok {
			return nil, fmt.Errorf("the output of dpkg-query is not understood: %.200q", line)
		}
		if first, _, _ := strings.Cut(names, ", "); !strings.Contains(first, " ") {
			owners[name] = first
		}
	}
	return owners, err
}

func rpmOwners(ctx context.Context, m manager, paths []string) (map[string]string, error) {
	text, err := m.output(ctx, append([]string{"/usr/bin/rpm", "--query", "--file", "--queryformat", `[%{=NAME}\t%{FILENAMES}\n]`, "--"}, paths...))
	owners := map[string]string{}
	for line := range strings.Lines(text) {
		if name, file, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "\t"); ok {
			owners[file] = name
		} else if !strings.HasSuffix(name, " is not owned by any package") {
			return nil, fmt.Errorf("the output of rpm is not understood: %.200q", line)
		}
	}
	return owners, err
}

// output runs one of the manager's programs. They also fail for files that they do not find or do not like, so only
// their messages tell that from a database that cannot be read.
func (m manager) output(ctx context.Context, command []string) (string, error) {
	c := exec.CommandContext(ctx, command[0], slices.Concat(m.options, command[1:])...) //nolint:gosec // fixed programs; the paths follow "--"
	c.Env = []string{"LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	// Up to version 4.15, an rpm that is killed leaves locks in its database, which stop the next installation.
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(syscall.SIGTERM) }, 5*time.Second
	var messages strings.Builder
	c.Stderr = &messages
	host.DropPriority(c)
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ctx.Err() != nil || err != nil && !(ok && exit.Exited()) {
		return "", fmt.Errorf("run %s: %w", command[0], cmp.Or(ctx.Err(), err))
	}
	for line := range strings.Lines(messages.String()) {
		if err != nil && failure.MatchString(line) && !strings.HasPrefix(line, "error: file /") {
			return "", fmt.Errorf("%s has failed: %.200s", command[0], strings.TrimSpace(line))
		}
	}
	return string(out), nil
}

// failure matches the errors of rpm and dpkg, and those of the loader of programs.
var failure = regexp.MustCompile(`^(\S+: )?(error|unrecoverable fatal error)\b|: unknown option`)
