// Package installed asks dpkg and rpm which package a file belongs to, and whether it is still as it was installed.
package installed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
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
	owners   func(ctx context.Context, paths []string) (map[string]string, error)
	verify   []string
}

var managers = []manager{
	{"/var/lib/dpkg/status", dpkgOwners, []string{"/usr/bin/dpkg", "--verify", "--"}},
	{"/usr/bin/rpm", rpmOwners, []string{"/usr/bin/rpm", "--verify", "--nodeps", "--noscripts", "--"}},
}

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
	m, ok := here()
	if paths = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !filepath.IsAbs(p) }); !ok || len(paths) == 0 {
		return map[string]string{}, nil
	}
	known, err := m.owners(ctx, paths)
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
	owners, err := Owners(ctx, paths)
	if err != nil {
		return nil, err
	}
	var report string
	if m, _ := here(); len(owners) > 0 {
		if report, err = output(ctx, slices.Concat(m.verify, slices.Compact(slices.Sorted(maps.Values(owners))))); err != nil {
			return nil, err
		}
	}
	changed, out := changedIn(report), map[string]Origin{}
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

// changedIn reads lines such as "??5?????? c /etc/x" and "missing     /usr/bin/y". The third flag is the digest.
func changedIn(report string) map[string]bool {
	changed := map[string]bool{}
	for line := range strings.Lines(report) {
		flags, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if at := strings.IndexByte(rest, '/'); at >= 0 && (flags == "missing" || len(flags) > 2 && flags[2] == '5') {
			path, _, _ := strings.Cut(rest[at:], " (") // a reason may follow
			changed[path] = true
		}
	}
	return changed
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

func dpkgOwners(ctx context.Context, paths []string) (map[string]string, error) {
	command := []string{"/usr/bin/dpkg-query", "--search", "--"}
	for _, path := range paths {
		for _, name := range spellings(path) {
			command = append(command, pattern.Replace(name))
		}
	}
	text, err := output(ctx, command)
	owners := map[string]string{}
	for line := range strings.Lines(text) { // "a:amd64, b: /path", or a sentence about a diversion
		names, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		if first, _, _ := strings.Cut(names, ", "); !strings.Contains(first, " ") {
			owners[name] = first
		}
	}
	return owners, err
}

func rpmOwners(ctx context.Context, paths []string) (map[string]string, error) {
	text, err := output(ctx, append([]string{"/usr/bin/rpm", "--query", "--file", "--queryformat", `[%{=NAME}\t%{FILENAMES}\n]`, "--"}, paths...))
	owners := map[string]string{}
	for line := range strings.Lines(text) {
		name, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		owners[file] = name
	}
	return owners, err
}

// output ignores the exit status, with which these programs count the files that they did not find or did not like.
func output(ctx context.Context, command []string) (string, error) {
	c := exec.CommandContext(ctx, command[0], command[1:]...) //nolint:gosec // fixed programs; the paths follow "--"
	c.Env = []string{"LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); err == nil || ok && exit.Exited() {
		return string(out), nil
	}
	return "", fmt.Errorf("run %s: %w", command[0], err)
}
