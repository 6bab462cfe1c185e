package conditions

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

const (
	rpcTry = "try-conditions"
	// tryLimit caps the time of a trial, because somebody waits for it.
	tryLimit = 10 * time.Second
)

// Try has a node check conditions once, which need not be in the active definition. It returns why each that fails
// there does so, by name. Nothing is reported to the log.
func Try(ctx context.Context, m *member.Member, node string, list []cluster.Condition) (map[string]string, error) {
	return member.Ask[map[string]string](ctx, m, node, rpcTry, list)
}

// serveTry answers Try. A check that has no result in time is left out.
func (cs *Conditions) serveTry(ctx context.Context, _ string, list []cluster.Condition) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	failing, now := map[string]string{}, time.Now()
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range list {
		all.Go(func() {
			if r := cs.checker.check(ctx, &list[i], now, true); !r.passed() && !r.unknown && ctx.Err() == nil {
				mu.Lock()
				defer mu.Unlock()
				failing[list[i].Name] = r.why
			}
		})
	}
	all.Wait()
	return failing, nil
}
