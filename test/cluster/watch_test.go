package cluster

import (
	"context"
	"maps"
	"sync"
	"time"
)

// A watch acts as a client on the majority's side. Every 10 ms it checks whether each group is served by a machine that
// a majority can reach, and records the outages.
type watch struct {
	r    *rig
	mu   sync.Mutex
	down map[string]time.Time // group -> since when
	list []outage
}

type outage struct {
	group string
	began time.Time
	long  time.Duration
}

const lookEvery = 10 * time.Millisecond

func newWatch(r *rig) *watch { return &watch{r: r, down: map[string]time.Time{}} }

func (w *watch) run(ctx context.Context) {
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			w.look()
		}
	}
}

func (w *watch) look() {
	now := time.Now()
	w.mu.Lock()
	groups := w.r.groups
	w.mu.Unlock()
	for g, resources := range groups {
		who := w.r.ledger.server(resources)
		serves := who != "" && w.r.connected(who)
		w.mu.Lock()
		since, down := w.down[g]
		switch {
		case serves && down:
			w.list = append(w.list, outage{g, since, now.Sub(since)})
			delete(w.down, g)
		case !serves && !down:
			w.down[g] = now
		}
		w.mu.Unlock()
	}
}

// addGroup adds a group to the rig while the watch runs.
func (w *watch) addGroup(name string, resources ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.r.groups = maps.Clone(w.r.groups)
	w.r.groups[name] = resources
}

// forget discards the recorded outages.
func (w *watch) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = nil
	clear(w.down)
}

// outages lists the group's outages since the last forget, including an ongoing one. An empty name means all groups.
func (w *watch) outages(group string) []outage {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []outage
	for _, o := range w.list {
		if group == "" || o.group == group {
			out = append(out, o)
		}
	}
	for g, since := range w.down {
		if group == "" || g == group {
			out = append(out, outage{g, since, time.Since(since)})
		}
	}
	return out
}

func (w *watch) longest(group string) time.Duration {
	var d time.Duration
	for _, o := range w.outages(group) {
		d = max(d, o.long)
	}
	return d
}
