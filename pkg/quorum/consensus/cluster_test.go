package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/test/fake"
)

// journal is an FSM that records the commands it receives.
type journal struct {
	mu       sync.Mutex
	entries  []string
	applied  map[string]time.Time
	restored int
}

func (j *journal) Apply(_, _ uint64, data []byte) any {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, string(data))
	if j.applied == nil {
		j.applied = map[string]time.Time{}
	}
	j.applied[string(data)] = time.Now()
	return len(j.entries)
}

func (j *journal) Snapshot() ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return json.Marshal(j.entries)
}

func (j *journal) Restore(data []byte) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.restored++
	j.entries = nil
	return json.Unmarshal(data, &j.entries)
}

func (j *journal) list() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries)
}

func (j *journal) when(entry string) (time.Time, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	at, ok := j.applied[entry]
	return at, ok
}

type timeClock struct{}

func (timeClock) Now() lease.Instant { return lease.Instant(time.Now().UnixNano()) }

// cluster is a set of servers on an in-memory LAN, with stores on disk.
type cluster struct {
	t       testing.TB
	lan     *fake.LAN
	dir     string
	params  lease.Params
	tune    func(*Config)
	mu      sync.Mutex
	servers map[string]*server
	// intercept, if set, is called between Ask and the voter's Confirm.
	intercept func(from, to string, req ConfirmRequest, ask func() (ConfirmReply, error)) (ConfirmReply, error)
}

type server struct {
	id    string
	node  *Node
	fsm   *journal
	exits chan string
}

const raftPort = 7000

func newCluster(t testing.TB) *cluster {
	params, err := lease.Profile("default")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, lan: fake.NewLAN(), dir: t.TempDir(), params: params, servers: map[string]*server{}}
	c.lan.SetDelay(200 * time.Microsecond)
	return c
}

// config returns the configuration for a server of the cluster.
func (c *cluster) config(id string) Config {
	host := c.lan.Host(id)
	ln, err := host.Listen(fmt.Sprintf(":%d", raftPort))
	if err != nil {
		c.t.Fatal(err)
	}
	cfg := Config{
		ID: id, ClusterID: "test", Dir: filepath.Join(c.dir, id), Listener: ln, Params: c.params, Clock: timeClock{},
		Dial: func(ctx context.Context, to string) (net.Conn, error) {
			return host.Dial(ctx, c.lan.Host(to).Address("net1", raftPort))
		},
		Ask: func(ctx context.Context, to string, req ConfirmRequest) (ConfirmReply, error) {
			return c.ask(ctx, id, to, req)
		},
		RoundTrip: func(string) time.Duration { return 0 },
		Logger:    testLogger(),
	}
	if c.tune != nil {
		c.tune(&cfg)
	}
	return cfg
}

func testLogger() *slog.Logger {
	if os.Getenv("CONSENSUS_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// ask sends a confirmation over a separate stream, so that LAN partitions block it too.
func (c *cluster) ask(ctx context.Context, from, to string, req ConfirmRequest) (ConfirmReply, error) {
	direct := func() (ConfirmReply, error) {
		s := c.server(to)
		if s == nil {
			return ConfirmReply{}, errors.New("connection refused")
		}
		return s.node.Confirm(req), nil
	}
	c.mu.Lock()
	intercept := c.intercept
	c.mu.Unlock()
	if intercept != nil {
		return intercept(from, to, req, direct)
	}
	conn, err := c.lan.Host(from).Dial(ctx, c.lan.Host(to).Address("net1", raftPort))
	if err != nil {
		return ConfirmReply{}, err
	}
	conn.Close()
	return direct()
}

func (c *cluster) server(id string) *server {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.servers[id]
}

func (c *cluster) all() []*server {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*server
	for _, s := range c.servers {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *server) int { return strings.Compare(a.id, b.id) })
	return out
}

// start opens a server, reusing its previous directory if it had one.
func (c *cluster) start(id string) *server {
	c.t.Helper()
	s := &server{id: id, fsm: &journal{}, exits: make(chan string, 1)}
	cfg := c.config(id)
	cfg.FSM = s.fsm
	cfg.Exit = func(reason string) { s.exits <- reason }
	node, err := Open(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	s.node = node
	c.mu.Lock()
	c.servers[id] = s
	c.mu.Unlock()
	return s
}

func (c *cluster) stop(id string) {
	c.t.Helper()
	s := c.server(id)
	c.mu.Lock()
	delete(c.servers, id)
	c.mu.Unlock()
	if err := s.node.Close(); err != nil {
		c.t.Error(err)
	}
}

// close stops all servers and lets their goroutines exit.
func (c *cluster) close() {
	c.lan.Heal()
	for _, s := range c.all() {
		c.stop(s.id)
	}
	time.Sleep(time.Minute)
}

// form bootstraps a cluster on the first server and adds the others, until all of them are voters.
func (c *cluster) form(ids ...string) *Lead {
	c.t.Helper()
	for _, id := range ids {
		c.start(id)
	}
	first := c.server(ids[0]).node
	if err := first.Bootstrap(); err != nil {
		c.t.Fatal(err)
	}
	lead := c.nextLead(ids[0], 10*time.Second)
	ctx := c.timeout(30 * time.Second)
	for _, id := range ids[1:] {
		must(c.t, first.AddNonvoter(ctx, id))
	}
	c.eventually(10*time.Second, "the newcomers catch up", func() bool {
		for _, id := range ids[1:] {
			if c.server(id).node.AppliedIndex() < first.AppliedIndex() {
				return false
			}
		}
		return true
	})
	for _, id := range ids[1:] {
		must(c.t, first.AddVoter(ctx, id))
	}
	return lead
}

func (c *cluster) timeout(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	c.t.Cleanup(cancel)
	return ctx
}

// nextLead waits for the server to deliver a Lead.
func (c *cluster) nextLead(id string, limit time.Duration) *Lead {
	c.t.Helper()
	select {
	case l := <-c.server(id).node.Leads():
		return l
	case <-time.After(limit):
		c.t.Fatalf("server %s does not lead after %v", id, limit)
		return nil
	}
}

// anyLead waits for any of the servers to deliver a Lead.
func (c *cluster) anyLead(limit time.Duration, ids ...string) (*server, *Lead) {
	c.t.Helper()
	deadline := time.Now().Add(limit)
	for time.Now().Before(deadline) {
		for _, id := range ids {
			select {
			case l := <-c.server(id).node.Leads():
				return c.server(id), l
			default:
			}
		}
		time.Sleep(time.Millisecond)
	}
	c.t.Fatalf("none of %v leads after %v", ids, limit)
	return nil, nil
}

func (c *cluster) eventually(limit time.Duration, what string, ok func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("after %v still not: %s", limit, what)
		}
	}
}

func (c *cluster) propose(l *Lead, entry string) Result {
	c.t.Helper()
	r, err := l.Propose(c.timeout(10*time.Second), []byte(entry))
	must(c.t, err)
	return r
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func others(id string, ids ...string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(o string) bool { return o == id })
}

func TestElectionProposalAndPropagation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		if lead.FirstCommit == 0 || lead.LastCommit() < lead.FirstCommit {
			t.Errorf("first commit %d, last commit %d", lead.FirstCommit, lead.LastCommit())
		}
		time.Sleep(5 * time.Second) // pipelines are up, nothing is queued
		for i := range 20 {
			entry := fmt.Sprint("entry ", i)
			start := time.Now()
			r := c.propose(lead, entry)
			if r.Term != lead.Term || r.Value != i+1 {
				t.Errorf("result %+v, want value %d in term %d", r, i+1, lead.Term)
			}
			for _, id := range []string{"b", "c"} {
				s := c.server(id)
				c.eventually(time.Second, id+" applies", func() bool { _, ok := s.fsm.when(entry); return ok })
				at, _ := s.fsm.when(entry)
				// Two round trips of 0.4 ms, and one more if the notice came before the entry.
				if d := at.Sub(start); d > 10*time.Millisecond {
					t.Errorf("%s applied %q after %v", id, entry, d)
				}
				if s.node.AppliedIndex() < r.Index {
					t.Errorf("%s: applied index %d, want %d", id, s.node.AppliedIndex(), r.Index)
				}
			}
		}
	})
}

func TestProposeOnFollowerDoesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		_, err := c.server("b").node.Propose(c.timeout(time.Second), []byte("x"))
		if !errors.Is(err, ErrNotLeader) {
			t.Errorf("error %v, want ErrNotLeader", err)
		}
		time.Sleep(time.Second)
		for _, s := range c.all() {
			if got := s.fsm.list(); len(got) != 0 {
				t.Errorf("%s applied %v", s.id, got)
			}
		}
	})
}

func TestLostLeadershipEndsLeadWithUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		old := c.form("a", "b", "c")
		c.lan.Isolate("a")
		_, err := old.Propose(c.timeout(10*time.Second), []byte("lost?"))
		if !errors.Is(err, ErrUnknown) {
			t.Errorf("error %v, want ErrUnknown", err)
		}
		synctest.Wait() // raft answers waiters before it reports lost leadership
		if old.Ctx.Err() == nil || !errors.Is(context.Cause(old.Ctx), ErrLost) {
			t.Errorf("the old lead's context: %v", context.Cause(old.Ctx))
		}
		s, lead := c.anyLead(5*time.Second, "b", "c")
		if lead.Term <= old.Term {
			t.Errorf("new term %d is not above %d", lead.Term, old.Term)
		}
		c.propose(lead, "after")
		c.lan.Heal()
		c.eventually(5*time.Second, "a follows", func() bool { return slices.Equal(c.server("a").fsm.list(), s.fsm.list()) })
		if got := s.fsm.list(); !slices.Equal(got, []string{"after"}) {
			t.Errorf("log %v", got)
		}
	})
}

func TestLeaderTermsAreUniqueAndOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		ids := []string{"a", "b", "c"}
		led := map[uint64]string{}
		lead := c.form(ids...)
		led[lead.Term] = "a"
		leader := "a"
		for range 10 {
			c.lan.Isolate(leader)
			s, l := c.anyLead(10*time.Second, others(leader, ids...)...)
			if by, ok := led[l.Term]; ok {
				t.Fatalf("term %d was led by %s and by %s", l.Term, by, s.id)
			}
			led[l.Term] = s.id
			c.lan.Heal()
			leader = s.id
			time.Sleep(3 * time.Second)
		}
	})
}

func TestIdleLeaderWritesSeldomAndStampsEachCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		c.propose(lead, "x")
		time.Sleep(checkEvery + 50*time.Millisecond)
		b := c.server("b").node
		if b.disk.stamped() < b.AppliedIndex() {
			t.Errorf("the stamp is %d, and the command %d", b.disk.stamped(), b.AppliedIndex())
		}
		before := b.Stats().LastIndex
		for range 1000 {
			time.Sleep(137 * time.Millisecond)
			if idle := (timeClock{}).Now().Sub(lead.LastCommit()); idle > 1100*time.Millisecond {
				t.Fatalf("the leader has not made sure of its log for %v", idle)
			}
		}
		if written := b.Stats().LastIndex - before; written != uint64(137*time.Second/writeEvery) || b.Aged() != b.Stats().LastIndex-1 || lead.Ctx.Err() != nil {
			t.Errorf("%d entries in 137 s; the lead: %v", written, lead.Ctx.Err())
		}
	})
}

// Without a stamp, a member that boots would let a restored majority cut off its last entries without a word.
func TestBusyLeaderKeepsStamping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		var indexes []uint64
		for range 20 {
			time.Sleep(200 * time.Millisecond)
			r, err := lead.Propose(c.timeout(time.Second), []byte("x"))
			must(t, err)
			indexes = append(indexes, r.Index)
		}
		if got := c.server("b").node.disk.stamped(); got < indexes[10] {
			t.Errorf("the newest stamp is %d, after the entries %v", got, indexes)
		}
	})
}

func TestTransferAndMembership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		a := c.server("a").node
		ctx := c.timeout(time.Minute)
		time.Sleep(2 * time.Second)
		must(t, a.TransferLeadership(ctx, "b"))
		lead := c.nextLead("b", 5*time.Second)
		b := c.server("b").node
		c.start("d")
		if err := b.AddVoter(ctx, "d"); err == nil {
			t.Error("a stranger got a vote")
		}
		must(t, b.AddNonvoter(ctx, "d"))
		if err := b.TransferLeadership(ctx, "d"); err == nil {
			t.Error("a non-voter got the leadership")
		}
		c.propose(lead, "x")
		c.eventually(5*time.Second, "d applies", func() bool { return len(c.server("d").fsm.list()) == 1 })
		must(t, b.AddVoter(ctx, "d"))
		must(t, b.Demote(ctx, "c"))
		want := []Server{{"a", true}, {"b", true}, {"c", false}, {"d", true}}
		if got := b.Configuration(); !slices.Equal(got, want) {
			t.Errorf("configuration %v, want %v", got, want)
		}
		must(t, b.Remove(ctx, "c"))
		c.eventually(time.Second, "the leader knows how far d is", func() bool {
			f := b.Followers()["d"]
			return f.Contact != 0 && f.LastIndex >= b.Stats().CommitIndex-1
		})
		if err := a.Demote(ctx, "b"); !errors.Is(err, ErrNotLeader) {
			t.Errorf("error %v, want ErrNotLeader", err)
		}
	})
}

func TestRestartAtSnapshotBoundaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.tune = func(cfg *Config) {
			cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 8, 4, 200*time.Millisecond
		}
		ids := []string{"a", "b", "c"}
		lead := c.form(ids...)
		leader := c.server("a")
		for i := range 60 {
			c.propose(lead, fmt.Sprint(i))
			if i%7 == 0 {
				time.Sleep(time.Duration(i) * 20 * time.Millisecond)
			}
			if i%5 == 4 {
				victim := others(leader.id, ids...)[i%2]
				c.stop(victim)
				if i%10 == 9 { // away for longer than the trailing entries reach
					for k := range 12 {
						c.propose(lead, fmt.Sprint(i, "/", k))
					}
					time.Sleep(time.Second)
				}
				c.start(victim)
			}
		}
		want := leader.fsm.list()
		restored := 0
		for _, s := range c.all() {
			restored += s.fsm.restored
		}
		if restored < 2 {
			t.Errorf("only %d snapshots were restored", restored)
		}
		if leader.node.Stats().SnapshotIndex == 0 {
			t.Fatal("no snapshot was taken")
		}
		for _, id := range ids {
			c.eventually(10*time.Second, id+" has the whole log", func() bool { return slices.Equal(c.server(id).fsm.list(), want) })
			if got := c.server(id).node.AppliedIndex(); got != leader.node.AppliedIndex() {
				t.Errorf("%s: applied index %d, the leader's is %d", id, got, leader.node.AppliedIndex())
			}
		}
	})
}

func TestTwoSnapshotsOfOneIndexInOneMillisecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a")
		c.propose(lead, "before")
		time.Sleep(3 * time.Second) // an idle log ends with a barrier
		for range 3 {
			must(t, c.server("a").node.TakeSnapshot(c.timeout(time.Second)))
		}
		c.propose(lead, "after")
	})
}

func TestSecondBootstrapIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.start("a")
		c.stop("a")
		c.form("a")
		if err := c.server("a").node.Bootstrap(); !errors.Is(err, ErrHasState) {
			t.Errorf("error %v, want ErrHasState", err)
		}
		c.stop("a")
		c.start("a")
		if err := c.server("a").node.Bootstrap(); !errors.Is(err, ErrHasState) {
			t.Errorf("error %v, want ErrHasState", err)
		}
	})
}

func TestHurrySpeedsUpElection(t *testing.T) {
	elect := func(hurry bool) (took time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			defer c.close()
			c.form("a", "b", "c")
			time.Sleep(2 * time.Second)
			if err := c.server("a").node.Stand(voting.LeaderSilent); err == nil {
				t.Error("the leader hurried")
			}
			c.lan.Isolate("a")
			start := time.Now()
			if hurry {
				time.Sleep(250 * time.Millisecond)
				must(t, c.server("b").node.Stand(voting.LeaderSilent))
			}
			c.anyLead(10*time.Second, "b", "c")
			took = time.Since(start)
		})
		return took
	}
	slow, quick := elect(false), elect(true)
	if quick > 300*time.Millisecond {
		t.Errorf("a lead %v after the leader's silence, though hurried at 250ms", quick)
	}
	if slow < 500*time.Millisecond {
		t.Errorf("without hurry a lead after %v: the heartbeat timeout is not what it should be", slow)
	}
	t.Logf("lead after the leader's silence: %v; hurried at 250ms: %v", slow, quick)
}

func TestHurryIsRefusedOnNonVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a")
		d := c.start("d")
		must(t, c.server("a").node.AddNonvoter(c.timeout(time.Minute), "d"))
		time.Sleep(time.Second)
		if err := d.node.Stand(voting.LeaderSilent); err == nil {
			t.Error("a non-voter stood for election")
		}
		// Nor at another server's request, which raft itself would obey.
		var resp raft.TimeoutNowResponse
		req := &raft.TimeoutNowRequest{ProtocolVersion: raft.ProtocolVersionMax}
		if err := c.server("a").node.trans.TimeoutNow("d", "d", req, &resp); err == nil {
			t.Error("a non-voter obeyed")
		}
		time.Sleep(time.Second)
		if lead.Ctx.Err() != nil {
			t.Error("the leader was deposed")
		}
	})
}

// Followers hear from the leader at every beat, and a server that stops leading reverts to a follower's timeouts.
func TestHeartbeatsAreRegular(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.form("a", "b", "c")
		time.Sleep(time.Second)
		for range 2000 {
			time.Sleep(7 * time.Millisecond)
			for _, id := range []string{"b", "c"} {
				if ago, ok := c.server(id).node.LastContact(); !ok || ago > beatInterval(c.params)+time.Millisecond {
					t.Fatalf("%s heard of the leader %v ago", id, ago)
				}
			}
		}
		must(t, c.server("a").node.TransferLeadership(c.timeout(time.Minute), "b"))
		c.nextLead("b", time.Second)
		time.Sleep(time.Second)
		if got := c.server("a").node.raft.Load().ReloadableConfig().HeartbeatTimeout; got != c.params.RaftHeartbeat {
			t.Errorf("heartbeat timeout %v", got)
		}
	})
}

// Pre-voting is enabled, so a voter that was cut off does not depose the leader when it returns. (If a transport hides
// the pre-vote method, raft disables pre-voting and only logs a line; attack A13.)
func TestA13PreVoteStaysOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		time.Sleep(time.Second)
		_, before := c.server("c").node.Leader()
		for range 5 {
			c.lan.Isolate("c")
			time.Sleep(20 * time.Second)
			if _, term := c.server("c").node.Leader(); term != before {
				t.Fatalf("the lonely voter went from term %d to %d", before, term)
			}
			c.lan.Heal()
			time.Sleep(5 * time.Second)
			if id, _ := c.server("c").node.Leader(); id != "a" {
				t.Errorf("after the heal c follows %q", id)
			}
		}
		if err := context.Cause(lead.Ctx); err != nil {
			t.Errorf("the lead ended: %v", err)
		}
	})
}

// After a long absence, a follower receives the log as soon as it is heard from again, without waiting for raft's
// backoff.
func TestReturningFollowerCatchesUpImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		lead := c.form("a", "b", "c")
		for _, away := range []time.Duration{time.Second, 20 * time.Second, 3 * time.Minute} {
			c.stop("c")
			time.Sleep(away)
			entry := fmt.Sprint("after ", away)
			c.propose(lead, entry)
			start := time.Now()
			s := c.start("c")
			c.eventually(5*time.Second, "c has the entry", func() bool { _, ok := s.fsm.when(entry); return ok })
			if took := time.Since(start); took > 2*c.params.RaftHeartbeat+20*time.Millisecond {
				t.Errorf("away for %v, then without the entry for %v", away, took)
			}
		}
	})
}

// With five voters among many servers, the cluster survives two simultaneous losses, the second being the leader.
func TestManyServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		ids := []string{"a", "b", "c", "d", "e"}
		lead := c.form(ids...)
		for i := range 11 {
			id := fmt.Sprint("n", i)
			c.start(id)
			must(t, c.server("a").node.AddNonvoter(c.timeout(time.Minute), id))
		}
		c.propose(lead, "one")
		c.lan.Isolate("c")
		c.lan.Isolate("a")
		s, lead := c.anyLead(10*time.Second, "b", "d", "e")
		c.propose(lead, "two")
		_, err := lead.Confirm(c.timeout(time.Second))
		must(t, err)
		c.lan.Heal()
		for _, o := range c.all() {
			c.eventually(10*time.Second, o.id+" has both entries", func() bool { return slices.Equal(o.fsm.list(), s.fsm.list()) })
		}
	})
}

// A candidate ignores Hurry, so without a second question it would wait for its election timeout.
func TestHurryAsksAVoterThatHasJustStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.tune = func(cfg *Config) { cfg.Costly = func(server string) bool { return server == "c" } }
		c.form("a", "b", "c")
		_ = sleep.For(t.Context(), 2*time.Second)
		c.lan.Isolate("a")
		c.lan.Cut("b", "c")
		must(t, c.server("b").node.Stand(voting.LeaderSilent))
		_ = sleep.For(t.Context(), 100*time.Millisecond)
		c.lan.Heal()
		c.lan.Isolate("a")
		must(t, c.server("b").node.Stand(voting.LeaderSilent))
		c.nextLead("b", 50*time.Millisecond)
	})
}
