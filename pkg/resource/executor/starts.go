package executor

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
)

func (r *Runner) watches(c Command) bool { return r.o.Opens != nil && c.Keep && c.Op == "start" }

// watchStart records what the start of an application opens. The caller calls the result when the command has ended.
func (r *Runner) watchStart(c Command) (started func()) {
	if !r.watches(c) {
		return func() {}
	}
	key := scopePath(c.Scope)
	cgroup, slack := fmt.Sprintf("/%s/%s/%s/", r.instance, key, keptPlace), r.traceOf(key)
	last, _, _ := r.starts.Load(key)                // one that cannot be read is not whole
	if r.starts.Forget(key); !last.Began.IsZero() { // the last whole record must outlive a start that gets none
		r.starts.Save(key, opens.Record{Began: time.Now(), Open: true}.Replacing(last))
	}
	if r.groups == nil && slack == 0 {
		return func() {}
	}
	started, err := r.o.Opens.WatchProcesses(key, func(p opens.Process) bool { // su moves its command into a login session
		return strings.Contains(p.Cgroups, cgroup) || slack != 0 && p.Slack == slack
	}, func(x opens.Record) { r.starts.Save(key, x.Replacing(last)) })
	if err != nil { // the comparison says that no start was watched
		r.log.Debug("the start cannot be watched", "scope", c.Scope.String(), "cause", err.Error())
		return func() {}
	}
	return started
}

// AddStart adds what a start has opened.
func (m *Makeup) AddStart(x opens.Record) {
	read, written := x.Files()
	m.Started, m.Read, m.Written, m.Starting, m.Partly = x.Began, append(m.Read, read...), written, x.Growing(), x.Incomplete()
}
