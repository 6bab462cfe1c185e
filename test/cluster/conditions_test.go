package cluster

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A proxy stands in for the process table of one machine. Its only process runs until it is stopped.
type proxy struct {
	mu    sync.Mutex
	ended chan struct{} // nil while it does not run
}

func (p *proxy) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = make(chan struct{})
}

func (p *proxy) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.ended)
	p.ended = nil
}

func (p *proxy) Find(monitor.Search) (monitor.Presence, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ended := p.ended
	if ended == nil {
		return monitor.Presence{Missing: "process haproxy is not running"}, nil
	}
	return monitor.Presence{AwaitEnd: func(ctx context.Context) error {
		select {
		case <-ended:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}}, nil
}

// withCondition runs a test of group g1, which has the condition and is online on n1. n2 stands by.
func withCondition(t *testing.T, condition string, test func(r *rig, proxies map[string]*proxy)) {
	t.Helper()
	proxies := map[string]*proxy{}
	o := options{nodes: 3, groups: []string{"g1 n1 n2"}, order: ", conditions: [c]", more: "conditions:\n  - {name: c, " + condition + "}"}
	inBubbleWith(t, o, func(r *rig) {
		for _, name := range r.names {
			proxies[name] = &proxy{}
			proxies[name].start()
		}
		r.router = &router{equip: func(machine string, o *daemon.Options) {
			o.Processes = proxies[machine]
			o.Echo = func(ctx context.Context, _ netip.Addr, wait time.Duration) (bool, error) {
				if r.router.answers(machine) {
					return true, nil
				}
				_ = sleep.For(ctx, wait)
				return false, nil
			}
		}}
	}, func(r *rig) {
		time.Sleep(5 * time.Second)
		test(r, proxies)
	})
}

// keepsG1 checks that a node serves g1 without a break for a while.
func (r *rig) keepsG1(node string, d time.Duration) {
	r.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if got := r.holder("g1"); got != node {
			r.fatal("g1 is served by %q, want %s", got, node)
		}
	}
}

func TestGroupFollowsRollingRestartOfProcess(t *testing.T) {
	withCondition(t, "processes: [haproxy]", func(r *rig, proxies map[string]*proxy) {
		for _, step := range [][2]string{{"n1", "n2"}, {"n2", "n1"}, {"n1", "n2"}} {
			from, to := step[0], step[1]
			proxies[from].stop()
			r.await(300*time.Millisecond, to+" serves", func() bool { return r.holder("g1") == to })
			proxies[from].start()
			r.keepsG1(to, 5*time.Second)
		}
	})
}

func TestGroupStaysWhileProcessIsMissingEverywhere(t *testing.T) {
	withCondition(t, "processes: [haproxy]", func(r *rig, proxies map[string]*proxy) {
		proxies["n2"].stop()
		r.keepsG1("n1", time.Second)
		proxies["n1"].stop()
		r.keepsG1("n1", 10*time.Second)
		proxies["n2"].start()
		r.await(7*time.Second, "n2 serves", func() bool { return r.holder("g1") == "n2" })
	})
}

func TestRestartOfProcessOnAllNodesMovesNothing(t *testing.T) {
	withCondition(t, "processes: [haproxy]", func(r *rig, proxies map[string]*proxy) {
		for round := range 6 { // at different phases of the checks
			proxies["n2"].stop()
			r.keepsG1("n1", 100*time.Millisecond)
			proxies["n1"].stop()
			r.keepsG1("n1", 300*time.Millisecond)
			proxies["n2"].start()
			proxies["n1"].start()
			r.keepsG1("n1", 8*time.Second+time.Duration(round)*370*time.Millisecond)
		}
	})
}

func TestGroupLeavesNodeThatLostRouter(t *testing.T) {
	withCondition(t, "ping: [10.1.0.254]", func(r *rig, _ map[string]*proxy) {
		r.router.ignore("n1", "n2")
		r.keepsG1("n1", 30*time.Second)
		r.router.ignore()
		r.keepsG1("n1", 15*time.Second)
		r.router.ignore("n1")
		r.await(30*time.Second, "n2 serves", func() bool { return r.holder("g1") == "n2" })
	})
}

func TestRestartOfDaemonDuringRestartOfProcessMovesNothing(t *testing.T) {
	withCondition(t, "processes: [haproxy]", func(r *rig, proxies map[string]*proxy) {
		r.machines["n1"].kill9()
		time.Sleep(100 * time.Millisecond)
		proxies["n1"].stop()
		r.machines["n1"].startAgent()
		r.keepsG1("n1", 1500*time.Millisecond)
		proxies["n1"].start()
		r.keepsG1("n1", 10*time.Second)
	})
}
