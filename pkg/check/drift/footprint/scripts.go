package footprint

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// ofKernel matches where a redirection makes no file.
var ofKernel = regexp.MustCompile(`^/(dev|proc|sys)(/|$)`)

// prepared adds what the scripts of a start that was not watched expect to be there: the users that they become with
// their profiles, and the directories that they write in. What the holder lacks too is left out.
func (d *describer) prepared(ctx context.Context, a *drift.Application) {
	var names, dirs, made, tested []string
	d.walkScripts(a.Scripts, func(path, _ string, s *shellscript.Script) {
		names, tested = append(names, s.Users...), append(tested, s.Optional...)
		for _, file := range s.Writes {
			dirs = append(dirs, filepath.Dir(shellscript.At(path, file)))
		}
		for _, dir := range s.Makes {
			made = append(made, shellscript.At(path, dir))
		}
	})
	for _, name := range names {
		account := drift.Account{Name: name}
		if _, known := d.accounts[subjectOf(account)]; !known && name != "root" && d.user(ctx, name).err == nil {
			if account.ID = d.user(ctx, name).id; d.usesSu(a) {
				_, account.Login = d.m.Directory.Closed(ctx, name)
			}
			d.accounts[subjectOf(account)] = account
		}
	}
	for _, dir := range dirs {
		if dir == "/" || ofKernel.MatchString(dir) || !d.outputDirectory(a, dir) {
			continue
		}
		optional := slices.Contains(tested, dir) || slices.ContainsFunc(made, func(m string) bool { return !filepath.IsAbs(m) || below(m, dir) }) ||
			d.selfMade(a, dir)
		d.add(ctx, dir, drift.Output, "", func(f *drift.File) { f.Optional = optional })
		if f := d.files[dir]; f.Role == drift.Output && !optional {
			f.Optional = false
			d.files[dir] = f
		}
	}
	d.walkScripts([]string{a.Start}, func(_, _ string, s *shellscript.Script) {
		for _, name := range s.Logins {
			d.profile(ctx, name)
		}
	})
	for _, path := range a.Scripts {
		d.writable(ctx, path)
	}
}

// writable demands that the users of su can write where their redirections lead, as far as they can on the holder. A script
// that changes rights may see to that, and one that removes or renames files may make room for a new one.
func (d *describer) writable(ctx context.Context, first string) {
	runAs, writers := map[string]string{}, map[string]string{}
	var grants, removes bool
	d.walkScripts([]string{first}, func(script, _ string, s *shellscript.Script) {
		grants, removes = grants || s.Uses("chown", "chgrp", "chmod", "install", "setfacl"), removes || s.Uses("rm", "mv")
		for path, user := range s.RunsAs {
			runAs[shellscript.At(script, path)] = user
		}
		for _, path := range s.Writes {
			if user := cmp.Or(s.WritesAs[path], runAs[script]); user != "" {
				writers[shellscript.At(script, path)] = user
			}
		}
	})
	for _, path := range slices.Sorted(maps.Keys(writers)) {
		name, dir := writers[path], filepath.Dir(path)
		f, u := d.files[dir], d.user(ctx, name)
		if grants || f.Role != drift.Output || u.err != nil || u.id == 0 {
			continue
		}
		if f.User == "" {
			f.User, f.Access = name, d.access(d.at(dir), u)&needed(&f)
			d.files[dir] = f
		}
		if !removes && d.at(path).is(unix.S_IFREG) {
			d.add(ctx, path, drift.Output, name, func(f *drift.File) { f.Optional = true })
		}
	}
}

// homes is a Directory that knows where its local users live.
type homes interface {
	Home(name string) (dir, shell string)
}

// Home leaves out the users of a directory such as LDAP, whose homes are usually on a server.
func (systemDirectory) Home(name string) (dir, shell string) {
	a, _ := users.Local.ByName(users.User, name)
	return a.Home, a.Shell
}

// profile adds the file that a user's login shell reads, because it often says which instance starts.
func (d *describer) profile(ctx context.Context, name string) {
	directory, ok := d.m.Directory.(homes)
	if !ok || name == "root" {
		return
	}
	home, shell := directory.Home(name)
	names := []string{".profile"}
	switch filepath.Base(shell) {
	case "bash":
		names = []string{".bash_profile", ".bash_login", ".profile"}
	case "csh", "tcsh":
		names = []string{".cshrc", ".login"}
	}
	at := slices.IndexFunc(names, func(name string) bool { return d.at(filepath.Join(home, name)).is(unix.S_IFREG) })
	if at >= 0 && filepath.IsAbs(home) && home != "/" {
		d.add(ctx, filepath.Join(home, names[at]), drift.Config, "", func(*drift.File) {})
	}
}
