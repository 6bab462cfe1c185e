package cluster

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
)

// These tests check that the history checker catches the faults that it exists for. Each fault is planted in what the
// administrators observe, on a healthy cluster.

// depose cuts off the leader with an administrator on it, and has another administrator stage a change as soon as a new
// leader is elected. It calls ask on the old leader while that still believes it leads, which it does until its own
// timeout.
func depose(t *testing.T, ask func(h *changeHistory, old *changeClient)) {
	inBubble(t, options{profile: "careful"}, func(r *rig) { // leaders are slowest to notice in this profile
		t := r.t
		h := newChangeHistory(r, 0)
		h.began = h.look()
		l := r.awaitLeader(10 * time.Second)
		old := &changeClient{h: h, id: 1, node: l, rng: rand.New(rand.NewPCG(1, 1))}
		r.machines[l].assumedDelay.Store(int64(3 * time.Second)) // otherwise it may notice before the election is over
		r.lan.Isolate(l)
		var next string
		r.await(10*time.Second, "another one leads", func() bool {
			for _, n := range r.others(l) {
				if s := r.machines[n].agent().Status(); s.Cluster.Leader == n {
					next = n
				}
			}
			return next != ""
		})
		other := &changeClient{h: h, id: 2, node: next, rng: rand.New(rand.NewPCG(1, 2))}
		other.edit(true)
		if h.counts["stage done"] != 1 {
			t.Fatalf("the change was not staged: %v", h.counts)
		}
		if s := r.machines[l].agent().Status(); s.Cluster.Leader != l {
			t.Fatal("the old leader has noticed already: the test does not reach what it is about")
		}
		time.Sleep(time.Millisecond) // fake time advances only during waits: make the next request later
		ask(h, old)
		r.machines[l].assumedDelay.Store(0)
		r.recover(60 * time.Second)
	})
}

// A leader that does not know it was deposed gives no answer from its old view. It does not confirm a read, claim that
// nothing is staged, or report a conflicting change that nobody made.
func TestDeposedLeaderGivesNoStaleAnswers(t *testing.T) {
	depose(t, func(h *changeHistory, old *changeClient) {
		ends := make(chan string, 3)
		who := old.name(9)
		try := func(f func(ctx context.Context, a *daemon.Agent) (api.Reply, error)) {
			reply, err := f(context.Background(), h.r.machines[old.node].agent())
			if err == nil {
				ends <- "answered: " + reply.Sentence + reply.Refused
			} else {
				ends <- string(api.CodeOf(err))
			}
		}
		go try(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) { return api.Reply{}, a.Confirm(ctx) })
		go try(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
			return ask(ctx, a, api.CallUndo, who, api.StagedRequest{ID: requestID(who)})
		})
		go try(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
			return ask(ctx, a, api.CallSetDefinition, who, api.DefinitionChange{ID: requestID(who) + "x", YAML: h.began.text, BaseVersion: h.began.version + 7})
		})
		for range 3 {
			if end := <-ends; end != string(api.CodeUnavailable) && end != string(api.CodeUncertain) {
				h.r.t.Errorf("a leader that was deposed says: %s", end)
			}
		}
	})
}

// Planted fault: a deposed leader serves a read as if it had been confirmed.
func TestCheckerCatchesReadFromDeposedLeader(t *testing.T) {
	depose(t, func(h *changeHistory, old *changeClient) {
		call := time.Now()
		d, err := definedAt(h.r.machines[old.node].agent())
		must(h.r.t, err)
		h.add(1, changeOp{kind: "read"}, call, changeAnswer{end: "done", defined: d})
		if _, bad := judgeChanges(h.ops["definition"], h.began, "planted-read"); bad != string(porcupine.Illegal) {
			h.r.t.Errorf("an old read after a change that was acknowledged is %q", bad)
		}
	})
}

// Planted fault: an operation is applied twice, because the retry has a different id. With the same id it is applied
// once.
func TestCheckerCatchesOperationAppliedTwice(t *testing.T) {
	for _, same := range []bool{true, false} {
		inBubble(t, options{}, func(r *rig) {
			h := newChangeHistory(r, 0)
			h.since = r.eventsSeen()
			c := &changeClient{h: h, id: 1, node: "n2", rng: rand.New(rand.NewPCG(1, 1))}
			move := func(id string, who api.Caller, to string) {
				t.Helper()
				reply, err := ask(context.Background(), r.machines["n2"].agent(), api.CallRequest, who, api.Request{ID: id, Op: api.OpMove, Groups: []string{"g1"}, Node: to})
				if err != nil || reply.Refused != "" {
					t.Fatalf("move to %s: %+v, %v", to, reply, err)
				}
				r.settle(30 * time.Second)
			}
			first, call := c.name(1), time.Now()
			move(requestID(first), first, "n2") // its answer is lost
			other, otherCall := c.name(2), time.Now()
			move(requestID(other), other, "n3")
			h.add(2, changeOp{kind: "move", text: other.User}, otherCall, changeAnswer{end: "done"})
			c.readGroups()
			again := requestID(first)
			if !same {
				again += "-again"
			}
			move(again, first, "n2")
			h.add(1, changeOp{kind: "move", text: first.User}, call, changeAnswer{end: "done"})
			c.readGroups()
			if at := r.holder("g1"); same && at != "n3" || !same && at != "n2" {
				t.Errorf("the group is on %s", at)
			}
			_, bad := judgeChanges(h.ops["g1"], h.began, "planted-twice")
			if same && bad != "" || !same && bad != string(porcupine.Illegal) {
				t.Errorf("the same id %v: %q: %v", same, bad, r.movesSince(h.since))
			}
		})
	}
}

// If an answer is lost, the outcome stays "may have been done", even when no leader is found afterwards. Here the
// operation was in fact done.
func TestLostAnswerIsReportedAsUnknownOutcome(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		l := r.awaitLeader(10 * time.Second)
		asks, third := r.others(l)[0], r.others(l)[1]
		h := newChangeHistory(r, 0)
		c := &changeClient{h: h, id: 1, node: asks, rng: rand.New(rand.NewPCG(1, 1))}
		h.began = h.look()
		text := strings.Replace(h.began.text, "name: g1_ip, address: 10.1.0.100", "name: g1_ip, address: 10.1.0.110", 1)
		if changed, err := c.changed(h.began.text, 3); err == nil && text == h.began.text {
			text = changed
		}
		r.lan.CutOneWay(l, asks)
		who, end := c.name(1), make(chan error, 1)
		go func() {
			_, err := ask(context.Background(), r.machines[asks].agent(), api.CallSetDefinition, who, api.DefinitionChange{ID: requestID(who), YAML: text, BaseVersion: h.began.version})
			end <- err
		}()
		r.await(5*time.Second, "the leader has it", func() bool {
			d, err := ask(context.Background(), r.machines[l].agent(), api.CallDefinition, operator, api.DefinitionQuery{})
			return err == nil && d.Version > h.began.version
		})
		r.machines[l].crash()
		r.machines[third].crash()
		err := <-end
		if api.CodeOf(err) != api.CodeUncertain {
			t.Errorf("the answer was lost, and no leader found: %v", err)
		}
		r.recover(90 * time.Second)
		if d := h.look(); d.version != h.began.version+1 {
			t.Errorf("version %d is active", d.version)
		}
	})
}

// If a live change and a staged one are made from the same version at the same moment, one is refused as too late. If
// both succeeded, the next sync would undo the live one.
func TestConcurrentLiveAndStagedChangesConflict(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		h := newChangeHistory(r, 0)
		l := r.awaitLeader(10 * time.Second)
		for i := range 10 {
			now := h.look()
			ends := make(chan string, 2)
			for k, node := range r.others(l) {
				c := &changeClient{h: h, id: k, node: node, hasty: true, rng: rand.New(rand.NewPCG(uint64(i), uint64(k)))}
				who, text := c.name(h.next()), severalThings(t, now.text, 2*i+k)
				go func() {
					_, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
						return ask(ctx, a, api.CallSetDefinition, who, api.DefinitionChange{ID: requestID(who), YAML: text, BaseVersion: now.version, Stage: k == 1, StagedVersion: now.stagedVersion})
					})
					ends <- end
				}()
			}
			if one, other := <-ends, <-ends; one == other || one != "done" && other != "done" || one != "conflict" && other != "conflict" {
				t.Errorf("the two end with %q and %q", one, other)
			}
			if after := h.look(); after.staged != "" {
				_, err := ask(context.Background(), r.machines[l].agent(), api.CallUndo, operator, api.StagedRequest{ID: requestID(operator) + string(rune('a'+i)), Version: after.stagedVersion})
				must(t, err)
			}
		}
	})
}
