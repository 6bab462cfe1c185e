package groups

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// An inconclusive check stops nothing, because the resource may be healthy. But a failure would go unnoticed meanwhile,
// so a resource whose checks stay inconclusive is a concern.

const (
	unansweredSource = "unanswered"
	// unansweredLimit runs from the end of the first inconclusive check, so that one slow check raises no alarm.
	unansweredLimit = 30 * time.Second
)

// unanswered tracks the resources whose latest checks were inconclusive. It is safe for concurrent use.
type unanswered struct {
	mu   sync.Mutex
	runs map[string]*unansweredRun // by lookKey
}

// An unansweredRun is a series of inconclusive checks of one resource.
type unansweredRun struct {
	resource executor.Resource
	since    lease.Instant
	overdue  bool
	why      string
}

// record notes the result of a check that has just ended.
func (u *unanswered) record(r executor.Resource, res executor.Result, now lease.Instant) {
	u.mu.Lock()
	defer u.mu.Unlock()
	key := lookKey(r)
	switch run := u.runs[key]; {
	case res.Status != executor.Unknown:
		delete(u.runs, key)
	case run == nil:
		if u.runs == nil {
			u.runs = map[string]*unansweredRun{}
		}
		u.runs[key] = &unansweredRun{resource: r, since: now}
	case !run.overdue && now.Sub(run.since) >= unansweredLimit:
		// The words are kept from here on, because each change would be written to the log.
		run.overdue, run.why = true, resources.SentenceOf(res)
	}
}

// forget drops the resources that are no longer watched.
func (u *unanswered) forget(unwatched func(executor.Resource) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.runs, func(_ string, run *unansweredRun) bool { return unwatched(run.resource) })
}

// concerns lists the resources that have not answered for too long.
func (u *unanswered) concerns(node string) (list []concern.Concern) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(u.runs)) {
		if run := u.runs[key]; run.overdue {
			r := run.resource
			list = append(list, concern.Of(problem.ResourceUnknown.About(r.Name).In(r.Group).On(node).With("kind", string(r.Kind)).Because(run.why)))
		}
	}
	return list
}
