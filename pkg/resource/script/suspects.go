package script

import (
	"os"
	"path/filepath"
	"slices"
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
	var pids []int
	for _, path := range scriptsOf(r) {
		since, unseen := x.unseenSince(r, path)
		if !unseen {
			continue
		}
		if text, _ := os.ReadFile(path); shellscript.ShellOf(text) != "" || path != r.App.StartScript { // what cannot be read names nothing
			pids = append(pids, x.run.Commanded(executor.ScopeOf(r), callsOf(path, text), since)...)
		}
	}
	slices.Sort(pids)
	return slices.Compact(pids)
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

// scriptsOf lists the start script, and those that it wraps.
func scriptsOf(r executor.Resource) []string {
	paths := []string{r.App.StartScript}
	for _, p := range shellscript.Wrapped(append([]string{r.App.StartScript}, r.App.StartArgs...)) {
		paths = append(paths, p.Name)
	}
	return paths
}

// unseenSince reports whether a script is newer than what this node knows of the application's processes. The time is
// that of the edit, or zero if the node knows nothing.
func (x *Applications) unseenSince(r executor.Resource, script string) (_ time.Time, unseen bool) {
	file, err := os.Stat(script)
	if err != nil || !file.Mode().IsRegular() || file.Size() > shellscript.MaxText {
		return time.Time{}, false
	}
	seen, err := os.Stat(x.portraitFile(r))
	if p := x.portraitOf(r); err != nil || len(p.Likenesses) == 0 && p.Settled == "" {
		return time.Time{}, true
	}
	return file.ModTime().Add(-time.Second), file.ModTime().After(seen.ModTime()) // ps gives ages in seconds
}

// isOutdated reports whether the instance that runs is from after an edit, and what this node knows from before it.
func (x *Applications) isOutdated(r executor.Resource, rec executor.AppRecord) bool {
	return slices.ContainsFunc(scriptsOf(r), func(path string) bool {
		edited, unseen := x.unseenSince(r, path)
		return unseen && !edited.IsZero() && rec.Began >= executor.TicksAgo(time.Since(edited))
	})
}
