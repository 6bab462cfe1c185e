package consensus

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// stallLimit is how long a store may stall while the other servers could continue without it. A storage path fails over
	// within 60 s, and the server must survive a stall of exactly that length.
	stallLimit = 65 * time.Second
	// stallInterval is how often a server in trouble probes the others.
	stallInterval = time.Second
	// stallMemory is how long a probe stays valid. Recovery is not announced; the probes just stop.
	stallMemory = stallInterval * 5 / 2

	poll = 25 * time.Millisecond // interval for polling a test write
)

// A stallProbe notifies another server that the sender is in trouble, and may ask it for a test write.
type stallProbe struct {
	Store       string        `json:"store,omitempty"`       // the sender's, as the operator knows it
	Stalled     time.Duration `json:"stalled,omitempty"`     // how long that store has been stalled
	Uncommitted time.Duration `json:"uncommitted,omitempty"` // how long the sender has been leader without a commit
	Write       bool          `json:"write,omitempty"`
}

// A stallResult is the immediate answer to a probe. A sender that requested a write polls until the count has grown.
type stallResult struct {
	Writes uint64 `json:"writes"` // successful test writes
}

// A StoreHealth describes a stalled store.
type StoreHealth struct {
	Server string
	Place  string // as the operator knows it
	For    time.Duration
}

// A StallReport is what one server knows of stalls.
type StallReport struct {
	Stores []StoreHealth // sorted by server
	// Uncommitted is how long the leader has gone without a commit. It is 0 while the log makes progress.
	Uncommitted time.Duration
}

// stallConfig is what a Watch needs of its server.
type stallConfig struct {
	Self, Place string
	Calls       *stallCalls
	Log         *slog.Logger
	// Wait is how long a test write may take.
	Wait time.Duration
	// Servers returns the servers to notify, and the voters of the latest configuration.
	Servers func() (all, voters []string)
	// Ask sends a probe.
	Ask func(ctx context.Context, server string, p stallProbe) (*stallResult, error)
	// Write performs one test write on this server's store. It may never return.
	Write func() error
	// Go runs a function in a goroutine.
	Go func(func())
}

// A stallWatch detects stalls for one server. It is safe for concurrent use.
type stallWatch struct {
	cfg     stallConfig
	writing atomic.Bool
	writes  atomic.Uint64

	mu    sync.Mutex
	heard map[string]heard
}

type heard struct {
	stallProbe
	at time.Time
}

// newStallWatch creates a Watch. It sends nothing before Bear or Writers is called.
func newStallWatch(cfg stallConfig) *stallWatch {
	return &stallWatch{cfg: cfg, heard: map[string]heard{}}
}

// Serve answers a probe. It does not block.
func (w *stallWatch) Serve(from string, p stallProbe) *stallResult {
	w.mu.Lock()
	w.heard[from] = heard{p, time.Now()}
	w.mu.Unlock()
	r := &stallResult{Writes: w.writes.Load()}
	if p.Write && w.writing.CompareAndSwap(false, true) {
		w.cfg.Go(func() {
			defer w.writing.Store(false)
			if w.cfg.Write() == nil {
				w.writes.Add(1)
			}
		})
	}
	return r
}

// Report returns this server's own state and the recent reports of others. uncommitted is this server's value, if it
// leads.
func (w *stallWatch) Report(leader string, uncommitted time.Duration) StallReport {
	r := StallReport{Uncommitted: uncommitted}
	if d := w.cfg.Calls.Stalled(); d > 0 {
		r.Stores = append(r.Stores, StoreHealth{w.cfg.Self, w.cfg.Place, d})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for server, h := range w.heard {
		age := time.Since(h.at)
		if age > stallMemory {
			delete(w.heard, server)
			continue
		}
		if h.Stalled > 0 {
			r.Stores = append(r.Stores, StoreHealth{server, h.Store, h.Stalled + age})
		}
		if h.Uncommitted > 0 && server == leader {
			r.Uncommitted = h.Uncommitted + age
		}
	}
	slices.SortFunc(r.Stores, func(a, b StoreHealth) int { return cmp.Compare(a.Server, b.Server) })
	return r
}

// Writers notifies all other servers that this one is in trouble, and asks the voters for a test write. It returns the
// voters that passed if they form a majority without this server, and none otherwise.
func (w *stallWatch) Writers(ctx context.Context, uncommitted time.Duration) []string {
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Wait)
	defer cancel()
	all, voters := w.cfg.Servers()
	passed := make([]string, len(all))
	var asking sync.WaitGroup
	for i, server := range all {
		if server == w.cfg.Self {
			continue
		}
		p := stallProbe{Store: w.cfg.Place, Stalled: w.cfg.Calls.Stalled(), Uncommitted: uncommitted, Write: slices.Contains(voters, server)}
		asking.Go(func() {
			if w.passes(ctx, server, p) {
				passed[i] = server
			}
		})
	}
	asking.Wait()
	if passed = slices.DeleteFunc(passed, func(s string) bool { return s == "" }); len(passed) <= len(voters)/2 {
		return nil
	}
	return passed
}

// passes sends the probe and reports whether a test write has completed on the server since then.
func (w *stallWatch) passes(ctx context.Context, server string, p stallProbe) bool {
	before, err := w.cfg.Ask(ctx, server, p)
	if err != nil || before == nil || !p.Write {
		return false
	}
	p.Write = false
	for wait := poll; sleep.For(ctx, wait) == nil; wait += poll {
		if now, err := w.cfg.Ask(ctx, server, p); err != nil || now == nil {
			return false
		} else if now.Writes > before.Writes {
			return true
		}
	}
	return false
}

// Bear watches this server's store. It returns the reason why the server must exit, or nil when the context is done.
// uncommitted returns how long this server has led without a commit.
func (w *stallWatch) Bear(ctx context.Context, uncommitted func() time.Duration) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.cfg.Calls.late:
			if err := w.bearOne(ctx, uncommitted); err != nil {
				return err
			}
		}
	}
}

// bearOne waits out one stall. Only time in which the others could write counts against the limit, because disks that
// stall together do not recover at the same moment, and the last one must not be penalised.
func (w *stallWatch) bearOne(ctx context.Context, uncommitted func() time.Duration) error {
	stalled := w.cfg.Calls.Stalled()
	if stalled == 0 {
		return nil
	}
	w.cfg.Log.Warn("the store stalls; leases are renewed without it", "store", w.cfg.Place)
	began := time.Now().Add(-stalled)
	for alone := time.Duration(0); stalled > 0; stalled = w.cfg.Calls.Stalled() {
		if alone = min(alone, stalled); alone >= stallLimit {
			return fmt.Errorf("the store in %s hangs: it has not answered for %v while the other nodes can write, so the process ends. "+
				"Check the disk", w.cfg.Place, stalled.Round(time.Second))
		}
		next := time.Now().Add(stallInterval)
		if len(w.Writers(ctx, uncommitted())) > 0 {
			alone += stallInterval
		}
		if sleep.For(ctx, time.Until(next)) != nil {
			return nil
		}
	}
	w.cfg.Log.Info("the store answers again", "store", w.cfg.Place, "after", time.Since(began).Round(time.Second))
	return nil
}
