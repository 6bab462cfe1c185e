package footprint

import (
	"bytes"
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// Nobody watches what a stop script or a monitor reads, and on AIX not what a start reads either. Their texts stand in.

const maxScriptDepth = 4

// ofLogin matches the profiles of the system and its users.
var ofLogin = regexp.MustCompile(`/\.(\w*profile|\w*shrc|\w*login|bash\w+)$|^/etc/(profile|environment|(bash\.)?\w*shrc|rc\.|init\.d/|[\w-]*release$)`)

// looksRunnable recognises a script that names its interpreter, ELF, and the two sizes of XCOFF.
func looksRunnable(head []byte) bool {
	return slices.ContainsFunc([]string{"#!", "\x7fELF", "\x01\xdf", "\x01\xf7"}, func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) })
}

// isOwnScript reports whether a file that a script reads with a dot, or calls, is a part of the application.
func (l *Look) isOwnScript(path string) bool {
	e := l.at(path)
	return e.place == onSystem && e.is(unix.S_IFREG) && !ofLogin.MatchString(path) && !shellscript.OfSystem(e.real) && !shellscript.Fleeting(e.real)
}

// walkScripts visits scripts, the files that they read with a dot, and the scripts that they call, except the system's.
// shell is the one that reads the file, or "" if that is not known.
func (l *Look) walkScripts(scripts []string, visit func(path, shell string, s *shellscript.Script)) {
	seen := map[[2]string]bool{}
	var walk func(path, shell string, sourced bool, depth int)
	walk = func(path, shell string, sourced bool, depth int) {
		e := l.at(path)
		if !e.is(unix.S_IFREG) || e.size > maxText || depth >= maxScriptDepth || len(seen) >= maxMentions {
			return
		}
		c := l.content(e)
		if c.form != formText || depth > 0 && !sourced && !c.runnable && !shellscript.HasScriptName(path) {
			return
		}
		s := c.script(l, e)
		if !sourced {
			shell = s.Shell
		}
		if seen[[2]string{path, shell}] {
			return
		}
		seen[[2]string{path, shell}] = true
		visit(path, shell, s)
		for _, name := range s.Sources {
			if file := shellscript.At(path, name); l.isOwnScript(file) && slices.Contains(s.OwnSources, name) {
				walk(file, shell, true, depth+1)
			} else if l.isOwnScript(file) {
				walk(file, "", true, depth+1)
			}
		}
		for _, name := range s.Runs {
			if file := shellscript.At(path, name); !slices.Contains(s.Sources, name) && l.isOwnScript(file) && l.at(file).mode&0o111 != 0 {
				walk(file, "", false, depth+1)
			}
		}
	}
	for _, path := range scripts {
		if filepath.IsAbs(path) {
			walk(filepath.Clean(path), "", false, 0)
		}
	}
}

// unwatched adds what the scripts name that no watched start has run.
func (d *describer) unwatched(ctx context.Context, a *drift.Application) {
	scripts := slices.DeleteFunc(slices.Clone(a.Scripts), func(path string) bool { return path == a.Start && !a.Started.IsZero() })
	d.walkScripts(scripts, func(path, _ string, s *shellscript.Script) {
		if s.Partly && a.Started.IsZero() && len(a.Declared) == 0 {
			d.unchecked("what " + path + " reads, because its text is understood only in part. Name those files in CONFIG=")
		}
		for _, name := range s.Sources {
			if file := shellscript.At(path, name); d.isOwnScript(file) {
				d.sourced[file] = true
				d.add(ctx, file, drift.Config, "", func(*drift.File) {})
			}
		}
		for _, name := range s.Runs {
			d.program(ctx, a, shellscript.At(path, name))
		}
	})
	if a.Started.IsZero() {
		d.prepared(ctx, a)
	}
	for _, word := range a.Commands {
		if filepath.IsAbs(word) {
			d.program(ctx, a, filepath.Clean(word))
		}
	}
}

// program adds a path if it leads to a program that somebody has installed on this node.
func (d *describer) program(ctx context.Context, a *drift.Application, path string) {
	e := d.at(path)
	if d.comparable(e) && !shellscript.Fleeting(e.real) && !d.selfMade(a, path) && (shellscript.HasScriptName(path) || e.mode&0o111 != 0 && d.content(e).runnable) {
		d.input(ctx, a, path, "")
	}
}
