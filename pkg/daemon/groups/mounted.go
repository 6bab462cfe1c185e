package groups

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// An application must not be restarted while a file system below it is not mounted. It would use the node's own files
// beneath the mount point, and whatever it wrote there would be hidden by the next mount. Restoring the file system
// restarts the application (restore.go).

// mountProbeLimit keeps a file system that does not answer from delaying a restart for long.
const mountProbeLimit = 2 * time.Second

// missingMount returns a file system that the group acquires before the application, and that is known not to be
// mounted. One that a change has yet to add does not count. It is safe for concurrent use.
func (l *Losses) missingMount(ctx context.Context, app executor.Resource) (missing executor.Resource, found bool) {
	view := l.View()
	t, err := l.needs.Worker.Target(view.Definition, app.Group, 0)
	if err != nil {
		return missing, false
	}
	ctx, cancel := context.WithTimeout(ctx, mountProbeLimit)
	defer cancel()
	inst := view.Instance(app.Group, l.Name())
	for _, stage := range t.Stages() {
		if slices.ContainsFunc(stage, func(r executor.Resource) bool { return lookKey(r) == lookKey(app) }) {
			break
		}
		for _, r := range stage {
			if (r.FileSystem != nil || r.All != nil) && !resources.Changing(&inst, r) && l.unmounted(ctx, r) {
				return r, true
			}
		}
	}
	return missing, false
}

// unmounted reports whether the file system, or one of the volume group's, is known not to be mounted.
func (l *Losses) unmounted(ctx context.Context, r executor.Resource) bool {
	if r.All == nil {
		return l.needs.Worker.Step(ctx, r, resources.JobProbe).Status == executor.Stopped
	}
	res := l.monitor(ctx, r)
	return res.Status == executor.Stopped || errors.Is(res.Err, executor.ErrUnmounted)
}

// awaitMounts blocks until the application has its file systems, or the context is done.
func (l *Losses) awaitMounts(ctx context.Context, app executor.Resource) {
	defer l.waiting.set(app, false)
	for {
		r, found := l.missingMount(ctx, app)
		if !found {
			return
		}
		l.waiting.set(app, true)
		l.LookAgain(r.Kind)
		if sleep.For(ctx, lookAgain) != nil {
			return
		}
	}
}

// waitingApps has the applications that are down until their file systems are back. It is safe for concurrent use.
type waitingApps struct {
	mu     sync.Mutex
	groups map[string]map[string]bool
}

func (w *waitingApps) set(app executor.Resource, waits bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !waits {
		delete(w.groups[app.Group], app.Name)
		return
	}
	if w.groups == nil {
		w.groups = map[string]map[string]bool{}
	}
	if w.groups[app.Group] == nil {
		w.groups[app.Group] = map[string]bool{}
	}
	w.groups[app.Group][app.Name] = true
}

// in reports whether an application of the group waits.
func (w *waitingApps) in(group string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.groups[group]) > 0
}
