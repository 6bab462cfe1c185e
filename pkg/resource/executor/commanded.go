package executor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// Commanded lists the daemons without an owner that run one of a script's commands, and have started after that time.
// It leaves out those in a container. Those of a service manager are Apart.
func (r *Runner) Commanded(s Scope, calls []shellscript.Call, after time.Time) (found []Instance) {
	table, _ := on().table(nil) // without it, nothing is seen
	for _, p := range r.strays(s, table, TicksAgo(time.Since(after)), func(p listed) bool {
		return slices.ContainsFunc(calls, p.isRunBy) && on().abandoned(p.parent) && !on().surroundings(p.pid).enclosed
	}) {
		found = append(found, Instance{PID: p.pid, Started: p.started, Apart: p.isService(), program: p.fingerprint()})
	}
	return found
}

// isService reports whether the process belongs to a unit. In a container, all may share the daemon's.
func (p listed) isService() bool {
	group := on().cgroupOf(p.pid)
	return strings.Contains(group, ".service") && group != on().cgroupOf(os.Getpid())
}

// isRunBy also looks behind a wrapper such as nohup, and behind the interpreter that the system puts before a script.
func (p listed) isRunBy(c shellscript.Call) bool {
	args := p.args()
	forms := [][]string{args}
	if interprets(args[0]) && len(args) > 1 {
		forms = append(forms, args[1:])
	}
	for i, word := range c.Words {
		if i > 0 && !strings.Contains(word, "/") || slices.Contains(plainTools, filepath.Base(word)) {
			continue
		}
		if slices.ContainsFunc(forms, func(form []string) bool { return isCommand(form, c.Words[i:]) }) {
			return true
		}
	}
	return false
}

// isCommand lets a word whose value only a run would show stand for any number of arguments.
func isCommand(args, words []string) bool {
	unknown := func(word string) bool { return strings.Contains(word, shellscript.Unknown) }
	isScript := func(word string) bool {
		return !unknown(word) && (strings.Contains(word, "/") || shellscript.HasScriptName(word))
	}
	program, open := words[0], slices.ContainsFunc(words[1:], unknown)
	switch {
	case filepath.Base(program) != filepath.Base(args[0]), filepath.IsAbs(program) && filepath.IsAbs(args[0]) && program != args[0]:
		return false
	case interprets(program) && !slices.ContainsFunc(words[1:], isScript):
		return false // anybody may run that
	case !open:
		return slices.EqualFunc(args[1:], words[1:], sameWord)
	}
	return !slices.ContainsFunc(words[1:], func(word string) bool {
		return !unknown(word) && !slices.ContainsFunc(args[1:], func(arg string) bool { return sameWord(arg, word) })
	})
}

func sameWord(a, b string) bool { return plainWord(a) == plainWord(b) }
