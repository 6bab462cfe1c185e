package script

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The cluster knows an application by what its last start has left. Before the first start, and after an edit of the
// script, only the script's text says what runs.

// Suspects implements executor.Seeker.
func (x *Applications) Suspects(r executor.Resource) []int {
	if r.App.Detached {
		return nil
	}
	scripts := scriptsOf(r)
	since, unseen := x.unseenSince(r, scripts)
	if !unseen {
		return nil
	}
	return executor.PIDsOf(x.commanded(r, callsIn(scripts), since))
}

// endTrials ends what somebody has started of an edited script, which is about to run the same commands. Each is either
// the application or a helper that the script starts again. A command with a computed word may be another service's.
// One in a branch may not run at all, so it counts only if it is akin to what the script has started before.
func (x *Applications) endTrials(ctx context.Context, r executor.Resource) error {
	scripts := scriptsOf(r)
	edited, unseen := x.unseenSince(r, scripts)
	if !unseen || edited.IsZero() {
		return nil
	}
	certain := slices.DeleteFunc(callsIn(scripts), func(c shellscript.Call) bool {
		return strings.Contains(strings.Join(c.Words, " "), shellscript.Unknown)
	})
	always := slices.DeleteFunc(slices.Clone(certain), func(c shellscript.Call) bool { return !c.Always })
	trials := slices.DeleteFunc(x.commanded(r, certain, edited), func(i executor.Instance) bool { return i.Apart })
	if len(trials) > 0 {
		sure := executor.PIDsOf(slices.Concat(x.commanded(r, always, edited), x.run.Seek(executor.ScopeOf(r), x.Likenesses(r), executor.Clues{})))
		trials = slices.DeleteFunc(trials, func(i executor.Instance) bool { return !slices.Contains(sure, i.PID) })
	}
	if len(trials) == 0 {
		return nil
	}
	return x.End(ctx, r, trials, "since its start script was edited, because that script runs next")
}

// callsIn reads each script behind the files that it may read, because those set its variables.
func callsIn(scripts []scriptFile) (calls []shellscript.Call) {
	var text []byte
	for _, s := range slices.Backward(scripts) {
		text = slices.Concat(text, s.text, []byte("\n"))
		calls = append(calls, callsOf(s.path, text)...)
	}
	return calls
}

func (x *Applications) commanded(r executor.Resource, calls []shellscript.Call, since time.Time) []executor.Instance {
	if len(calls) == 0 {
		return nil
	}
	return x.run.Commanded(executor.ScopeOf(r), calls, since)
}

// callsOf lists a script's commands, with its own path where they refer to that.
func callsOf(path string, text []byte) []shellscript.Call {
	calls, _ := shellscript.Calls(text)
	for _, c := range calls {
		for i, word := range c.Words {
			if word == "$0" {
				c.Words[i] = path
			} else if filepath.IsAbs(word) {
				c.Words[i] = shellscript.At(path, word)
			}
		}
	}
	return calls
}

// A scriptFile is a file whose text decides what a start runs.
type scriptFile struct {
	path   string
	text   []byte
	edited time.Time
}

// maxScripts bounds the files that are read for one application.
const maxScripts = 16

// scriptsOf reads the start script, those that it wraps, and those that they read or call.
func scriptsOf(r executor.Resource) (scripts []scriptFile) {
	paths := []string{r.App.StartScript}
	for _, p := range shellscript.Wrapped(append([]string{r.App.StartScript}, r.App.StartArgs...)) {
		paths = append(paths, p.Name)
	}
	for i := 0; i < min(len(paths), maxScripts); i++ {
		path := paths[i]
		file, err := os.Stat(path)
		if err != nil || !file.Mode().IsRegular() || file.Size() > shellscript.MaxText || slices.Contains(paths[:i], path) {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil || bytes.ContainsRune(text, 0) { // a compiled program
			continue
		}
		scripts = append(scripts, scriptFile{path, text, file.ModTime()})
		paths = append(paths, shellscript.Sourced(path, text)...)
	}
	return scripts
}

// unseenSince reports whether a script is newer than what this node knows of the application's processes. The time is
// that of the first such edit, or zero if the node knows nothing.
func (x *Applications) unseenSince(r executor.Resource, scripts []scriptFile) (since time.Time, unseen bool) {
	file, err := os.Stat(x.portraitFile(r))
	p := x.portraitOf(r)
	if err != nil || len(p.Likenesses) == 0 && p.Settled == "" {
		return time.Time{}, true
	}
	seen := file.ModTime()
	if len(p.Likenesses) > 0 && !p.Likenesses[0].Began.IsZero() { // the file may have been written after an edit
		seen = p.Likenesses[0].Began
	}
	for _, s := range scripts {
		if s.edited.After(seen) && (!unseen || s.edited.Before(since)) {
			since, unseen = s.edited, true
		}
	}
	return since.Add(-time.Second), unseen // ps gives ages in seconds
}

// isOutdated reports whether the instance that runs is from after an edit, and what this node knows from before it.
func (x *Applications) isOutdated(r executor.Resource, rec executor.AppRecord) bool {
	edited, unseen := x.unseenSince(r, scriptsOf(r))
	return unseen && !edited.IsZero() && rec.Began >= executor.TicksAgo(time.Since(edited))
}
