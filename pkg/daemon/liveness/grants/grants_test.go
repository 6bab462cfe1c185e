package grants

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

func TestKnowsBoot(t *testing.T) {
	node := func(inc uint64, boot, life string, dead *state.Death) *state.State {
		return &state.State{Nodes: map[string]*state.Node{"n2": {Name: "n2", Incarnation: inc, BootID: boot, Life: life, Dead: dead}}}
	}
	req := lease.Request{Node: "n2", BootID: "b/l", Incarnation: 4}
	for _, c := range []struct {
		what string
		view *state.State
		ok   bool
		want func(a Answer) bool
	}{
		{"the living one", node(4, "b", "l", nil), true, func(a Answer) bool { return a == Answer{} }},
		{"not in the definition", state.New(), false, func(a Answer) bool { return a.Wait != "" }},
		{"never introduced", node(0, "", "", nil), false, func(a Answer) bool { return a.Boot }},
		{"another boot", node(4, "b0", "l", nil), false, func(a Answer) bool { return a.Boot }},
		{"another life", node(4, "b", "l0", nil), false, func(a Answer) bool { return a.Boot }},
		{"dead", node(4, "b", "l", &state.Death{Sentence: "fenced"}), false, func(a Answer) bool { return a.Dead == "fenced" }},
		{"behind its own log", node(5, "b", "l", nil), false, func(a Answer) bool { return a.Wait != "" }},
	} {
		if a, ok := knowsBoot(c.view, req); ok != c.ok || !c.want(a) {
			t.Errorf("%s: %v %+v", c.what, ok, a)
		}
	}
}

// aLead is the log's side of a term, whose confirmation can be made to fail.
type aLead struct {
	err    error
	rounds int
}

func (a *aLead) Confirm(context.Context) (consensus.Confirmed, error) {
	a.rounds++
	return consensus.Confirmed{}, a.err
}

// leading returns a granter whose node n1 leads n2 and n3, and the log's side of its term.
func leading(t *testing.T, needs Needs) (*membertest.Cluster, *Granter, *aLead) {
	t.Helper()
	cluster := membertest.New(t, "n1", "n2", "n3")
	cluster.Found(membertest.Definition("n1", "n2", "n3"))
	if needs.Loop == nil {
		needs.Loop = &fakeLoop{}
	}
	m := New(cluster.Member("n1"), needs)
	lead := &aLead{}
	m.Term().Lead = lead
	return cluster, m, lead
}

func requestOf(node string) lease.Request {
	return lease.Request{Nonce: lease.Nonce{9}, Node: node, BootID: member.BootKey("boot-"+node, ""), Incarnation: 1}
}

// A request is refused without spending a round if the node is not the leader, if the leader makes no progress, or if
// the request names another node.
func TestRefusalsSkipConfirmationRound(t *testing.T) {
	loop := &fakeLoop{}
	cluster, m, lead := leading(t, Needs{Loop: loop})
	refused := func(what, from string, want string) {
		t.Helper()
		if a := m.Grant(t.Context(), from, requestOf("n2")); a.Grant != nil || !strings.Contains(a.Wait+a.Leader, want) || lead.rounds != 0 {
			t.Errorf("%s: %+v after %d rounds", what, a, lead.rounds)
		}
	}
	refused("another node's name", "n3", "another node")
	loop.stuck = true
	refused("a loop that makes no progress", "n2", "loop")
	loop.stuck = false
	cluster.Lead("n3")
	refused("another node leads", "n2", "n3")
}

// A grant by mail follows the usual rules. It comes only after a round has confirmed the term, goes only to the live
// incarnation with no proof pending against it, and is recorded, so that a proof by time counts from it. In addition,
// the node must be isolated.
func TestB2GrantByMailFollowsGrantRules(t *testing.T) {
	for _, c := range []struct {
		what  string
		want  bool
		spoil func(m *Granter, lead *aLead, req *lease.Request)
	}{
		{"isolated", true, func(*Granter, *aLead, *lease.Request) {}},
		{"the term is not confirmed", false, func(_ *Granter, lead *aLead, _ *lease.Request) { lead.err = errors.New("no majority") }},
		{"a proof is under way", false, func(m *Granter, _ *aLead, _ *lease.Request) {
			m.Term().Grants.Doom(lease.Subject{Node: "n2", Incarnation: 1})
		}},
		{"the leader's loop stands still", false, func(m *Granter, _ *aLead, _ *lease.Request) { m.needs.Loop = &fakeLoop{stuck: true} }},
		{"it is of another boot", false, func(_ *Granter, _ *aLead, req *lease.Request) { req.BootID = "b0/l" }},
		{"it is of another incarnation", false, func(_ *Granter, _ *aLead, req *lease.Request) { req.Incarnation = 7 }},
		{"it is of another node", false, func(_ *Granter, _ *aLead, req *lease.Request) { req.Node = "n3" }},
		{"it is not isolated", false, func(m *Granter, _ *aLead, _ *lease.Request) {
			m.needs.Volume = fakeVolume{refuses: true}
		}},
	} {
		cluster, m, lead := leading(t, Needs{Volume: fakeVolume{}})
		s := lease.Subject{Node: "n2", Incarnation: 1}
		req := requestOf("n2")
		cluster.Clock.Skip(time.Minute)
		c.spoil(m, lead, &req)
		before, asked := m.Term().Grants.T0(s), m.Now()
		a := m.GrantByMail(t.Context(), "n2", req)
		if (a.Grant != nil) != c.want || c.want && (!a.Grant.Isolated || a.Grant.Nonce != req.Nonce || lead.rounds != 1) {
			t.Errorf("%s: %+v, %d rounds", c.what, a, lead.rounds)
		}
		if got := m.Term().Grants.T0(s); c.want && got < asked || !c.want && got != before {
			t.Errorf("%s: a proof counts from %v, before %v; it was asked at %v", c.what, got, before, asked)
		}
	}
}

// aDeadman issues one request, and records the grant that it gets.
type aDeadman struct {
	requests chan deadman.Request
	done     chan struct{}
	granted  chan lease.Nonce
	refusal  error
}

func (d *aDeadman) Requests() <-chan deadman.Request { return d.requests }
func (d *aDeadman) Done() <-chan struct{}            { return d.done }
func (d *aDeadman) Grant(n lease.Nonce, _ string, _ lease.Instant, _ time.Duration) error {
	d.granted <- n
	return d.refusal
}

// A request is retried until there is a leader, and its grant reaches the deadman. A node that is proven dead is told
// so and gets no grant.
func TestRequestWaitsForLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _, _ := leading(t, Needs{})
		cluster.Lead("")
		var got outcomes
		dm := &aDeadman{requests: make(chan deadman.Request, 1), done: make(chan struct{}), granted: make(chan lease.Nonce, 1)}
		own := cluster.Member("n2")
		m := NewRequests(own, RequestNeeds{Loop: &fakeLoop{}, Addresses: fakeAddresses{"n1", "n2", "n3"},
			Volume: fakeVolume{}, Outcomes: &got})
		own.Go(func(ctx context.Context) { m.Carry(ctx, dm) })
		dm.requests <- deadman.Request{Nonce: lease.Nonce{7}, At: m.Now()}
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		if got.taken.Load() != 0 {
			t.Fatal("granted without a leader")
		}
		cluster.Lead("n1")
		if n := <-dm.granted; n != (lease.Nonce{7}) {
			t.Errorf("the grant answers %v", n)
		}
		cluster.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
		cluster.Commit(&state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofFenced, Sentence: "switched off"}})
		dm.requests <- deadman.Request{Nonce: lease.Nonce{8}, At: m.Now()}
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		if got.taken.Load() != 1 || got.dead.Load() != 1 {
			t.Errorf("%d grants and %d notices of its death, want 1 and 1", got.taken.Load(), got.dead.Load())
		}
		close(dm.done)
	})
}

func TestRefusedRequestIsCountedOnce(t *testing.T) {
	for _, c := range []struct {
		name                                 string
		noLeader, stuck, tooOld, mail, ended bool
		want                                 int64
	}{
		{name: "granted"},
		{name: "no leader, however often it is tried", noLeader: true, want: 1},
		{name: "the loop does not run", stuck: true, want: 1},
		{name: "the deadman does not take the grant", tooOld: true, want: 1},
		{name: "granted by mail", noLeader: true, mail: true},
		{name: "the daemon ends meanwhile", noLeader: true, ended: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster, _, _ := leading(t, Needs{})
			if c.noLeader {
				cluster.Lead("")
			}
			dm := &aDeadman{requests: make(chan deadman.Request, 1), done: make(chan struct{}), granted: make(chan lease.Nonce, 1)}
			if c.tooOld {
				dm.refusal = errors.New("too old")
			}
			var got outcomes
			m := NewRequests(cluster.Member("n2"), RequestNeeds{Loop: &fakeLoop{stuck: c.stuck},
				Addresses: fakeAddresses{"n1", "n2", "n3"}, Volume: fakeVolume{delivers: c.mail}, Outcomes: &got})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go m.Carry(ctx, dm)
			dm.requests <- deadman.Request{Nonce: lease.Nonce{7}, At: m.Now()}
			if synctest.Wait(); c.ended {
				cancel()
			}
			time.Sleep(2 * m.Params().MaxAge)
			if got := got.refused.Load(); got != c.want {
				t.Errorf("%s: %d refusals, want %d", c.name, got, c.want)
			}
		})
	}
}

// A deposed leader that granted would lengthen a lease which its successor takes for ended.
func TestNoGrantUnlessTheTermIsConfirmed(t *testing.T) {
	for _, urgent := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			_, m, lead := leading(t, Needs{})
			req := requestOf("n2")
			req.Urgent, lead.err = urgent, errors.New("no majority")
			if a := m.Grant(t.Context(), "n2", req); a.Grant != nil || lead.rounds != 1 {
				t.Errorf("urgent %v, without a majority: %+v after %d rounds", urgent, a, lead.rounds)
			}
			lead.err = nil
			if a := m.Grant(t.Context(), "n2", req); a.Grant == nil || lead.rounds != 2 {
				t.Errorf("urgent %v, with a majority: %+v after %d rounds", urgent, a, lead.rounds)
			}
		})
	}
}
