package conditions

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

const (
	rpcTry = "try-conditions"
	// tryLimit caps the time of a trial, because somebody waits for it.
	tryLimit = 10 * time.Second
)

// A candidate is a condition to try. It brings the addresses of its groups, which the node may not know yet.
type candidate struct {
	cluster.Condition
	Place endpoint.Place `json:"place,omitzero"`
}

// Try has a node check conditions of d once, which need not be the active definition. It returns why each that fails
// there does so, by name. Nothing is reported to the log.
func Try(ctx context.Context, m *member.Member, d *cluster.Definition, node string,
	list []cluster.Condition) (map[string]string, error) {
	candidates := make([]candidate, len(list))
	for i := range list {
		candidates[i] = candidate{list[i], placeOf(d, &list[i], node)}
	}
	return member.Ask[map[string]string](ctx, m, node, rpcTry, candidates)
}

// serveTry answers Try. A check that has no result in time is left out.
func (cs *Conditions) serveTry(ctx context.Context, _ string, list []candidate) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	failing, now := map[string]string{}, time.Now()
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range list {
		all.Go(func() {
			c := &list[i].Condition
			r := cs.checker.check(ctx, c, list[i].Place, now, true)
			// A name that does not resolve is likely a typing error.
			if !r.passed() && (!r.unknown || c.Endpoint().Given()) && ctx.Err() == nil {
				mu.Lock()
				defer mu.Unlock()
				failing[list[i].Name] = r.why
			}
		})
	}
	all.Wait()
	return failing, nil
}
