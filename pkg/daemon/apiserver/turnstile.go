package apiserver

import (
	"context"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A turnstile limits the work that non-administrators can cause, because the daemon that serves their calls also renews
// the node's lease. It acts before the work starts and before the body is read. The gate limits connections.
//
// Heavy calls decode a definition or query all nodes. They are refused immediately with api.CodeBusy if the caller, or
// all callers together, already have too many running; clients then retry automatically. All other calls are short and
// wait for their turn instead, so that hundreds of callers do not compete with the daemon's loop for processors.
type turnstile struct {
	turns chan struct{}

	mu      sync.Mutex
	heavy   map[string]int // by caller
	viewers int            // those of callers who may only view
	all     int
}

const (
	heavyEach = 2 // heavy calls of one caller that run at once
	heavyView = 4 // of all callers who may only view
	heavyAll  = 6 // for all callers except administrators, so that viewers cannot lock operators out
	// turnPatience is how long a short call waits for its turn.
	turnPatience = 5 * time.Second
)

func newTurnstile() *turnstile {
	return &turnstile{turns: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), heavy: map[string]int{}}
}

// callerKey returns the key under which a caller's limits are counted.
func callerKey(who api.Caller) string {
	if who.UID >= 0 {
		return "uid " + strconv.Itoa(who.UID)
	}
	return who.User
}

// short reports whether a call is answered immediately from this node's own state, so that it waits only for the
// processor.
func short(c *api.Call, question any) bool {
	switch q := question.(type) {
	case *api.StatusQuery:
		return q.Wait == 0
	case *api.EventsQuery:
		return !q.Follow
	}
	return c.Method == http.MethodGet && c.Limit != api.NoLimit
}

// enter admits or refuses a heavy call. The caller must call leave when the call finishes.
func (t *turnstile) enter(who api.Caller) (leave func(), err error) {
	if who.Role.Allows(api.RoleAdmin) {
		return func() {}, nil
	}
	key, viewer := callerKey(who), 1
	if who.Role.Allows(api.RoleOperate) {
		viewer = 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.heavy[key] >= heavyEach:
		return nil, api.Errorf(api.CodeBusy, "%s already runs %d calls of this kind on this node; wait for one of them to end, then try again", who, heavyEach)
	case t.all >= heavyAll || t.viewers+viewer > heavyView:
		return nil, api.Errorf(api.CodeBusy, "this node is busy with other calls of this kind; try again in a moment")
	}
	t.heavy[key]++
	t.viewers += viewer
	t.all++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.viewers -= viewer
		t.all--
		if t.heavy[key]--; t.heavy[key] == 0 {
			delete(t.heavy, key)
		}
	}, nil
}

// turn waits until a short call may use a processor. The caller must call done when it has finished with the processor.
func (t *turnstile) turn(ctx context.Context, who api.Caller) (done func(), err error) {
	if who.Role.Allows(api.RoleAdmin) {
		return func() {}, nil
	}
	select {
	case t.turns <- struct{}{}:
		return func() { <-t.turns }, nil
	default:
	}
	late := time.NewTimer(turnPatience)
	defer late.Stop()
	select {
	case t.turns <- struct{}{}:
		return func() { <-t.turns }, nil
	case <-late.C:
		return nil, api.Errorf(api.CodeBusy, "this node has more calls than it can answer; try again in a moment")
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
