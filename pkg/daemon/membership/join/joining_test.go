package join

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/test/fake"
)

const port = "4710"

// servers records changes to the servers of the log.
type servers struct {
	changes []string
	locked  func() // called when a change begins
}

func (s *servers) Lock(context.Context) (func(), error) {
	if s.locked != nil {
		s.locked()
	}
	return func() { s.changes = append(s.changes, "done") }, nil
}

func (s *servers) RemoveNode(_ context.Context, node string) error {
	s.changes = append(s.changes, "remove "+node)
	return nil
}

func (s *servers) AddNonvoter(_ context.Context, server string) error {
	s.changes = append(s.changes, "add "+member.NodeOf(server))
	return nil
}

// A world is a cluster of n1, n2 and n3 in one process. n1 is the leader and accepts newcomers.
type world struct {
	t       *testing.T
	c       *membertest.Cluster
	lan     *fake.LAN
	n1      *Admission
	servers servers
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, c: membertest.New(t, "n1", "n2", "n3"), lan: fake.NewLAN()}
	d := membertest.Definition("n1", "n2", "n3")
	for i := range d.Nodes {
		host, _, err := net.SplitHostPort(w.lan.Host(d.Nodes[i].Name).Address("net1", 0))
		if err != nil {
			t.Fatal(err)
		}
		d.Nodes[i].Addresses["net1"] = host
	}
	w.c.Found(d)
	id, err := identity.NewCluster(filepath.Join(t.TempDir(), "identity"), "c", "n1")
	if err != nil {
		t.Fatal(err)
	}
	w.n1 = NewAdmission(w.c.Member("n1"), AdmissionNeeds{Identity: id, Port: port, Servers: &w.servers, Recovery: epoch(4)})
	host := w.lan.Host("n1")
	door, err := peer.New(peer.Config{Identity: id, ListenAddrs: []string{":" + port}, Members: func(string) ([]string, bool) { return nil, false },
		Logger: slog.New(slog.DiscardHandler), Join: w.n1.ServeJoin, Dial: host.Dial, Listen: host.Listen})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { door.Close() })
	return w
}

func (w *world) token(node string) string {
	w.t.Helper()
	token, _, err := w.n1.Token(w.t.Context(), api.Caller{}, api.NewToken{Node: node})
	if err != nil {
		w.t.Fatal(err)
	}
	return token.Token
}

// A machine is one of the nodes with its daemon, which does not take part yet.
type machine struct {
	*Membership
	w         *world
	name      string
	node      config.Node
	now       *Admission
	log       Log // the log that it started with
	beginning Beginning
	fails     error // the error that Begin returns
	aside     bool  // the result of SetLogAside
	activity  Activity
}

func (m *machine) Activity() Activity { return m.activity }

func (w *world) machine(name string) *machine {
	m := &machine{w: w, name: name, node: config.Node{Name: name, StateDir: w.t.TempDir()}, log: -1}
	m.Membership = New(Needs{Node: &m.node, Logger: slog.New(slog.DiscardHandler), Dial: w.lan.Host(name).Dial,
		Daemon: fakeDaemon{m}})
	return m
}

func (m *machine) join(token string) error {
	_, err := m.Join(m.w.t.Context(), api.Caller{}, api.Join{Token: token})
	return err
}

func (m *machine) has(name string) bool {
	_, err := os.Stat(filepath.Join(m.node.StateDir, name))
	return err == nil
}

// put creates a file as a member would leave it.
func (m *machine) put(name string) {
	m.w.t.Helper()
	path := filepath.Join(m.node.StateDir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("{}"), 0o600)); err != nil {
		m.w.t.Fatal(err)
	}
}

func wants(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}

func TestJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2, token := w.machine("n2"), w.token("n2")
		reply, err := n2.Join(t.Context(), api.Caller{}, api.Join{Token: token})
		if err != nil {
			t.Fatal(err)
		}
		if admitted := w.c.Member("n1").View().Index; reply.Index != admitted {
			t.Errorf("the caller would wait for entry %d, but the node was admitted by entry %d", reply.Index, admitted)
		}
		if n2.log != NoLog || n2.beginning.Epoch != 4 || len(n2.beginning.Timings) == 0 || len(n2.beginning.Members["n1"]) != 1 {
			t.Errorf("it began with log %v and %+v", n2.log, n2.beginning)
		}
		id, err := identity.Load(n2.IdentityDir())
		if err != nil {
			t.Fatal(err)
		}
		if now := w.c.Member("n1").View().Node("n2").RaftID; id.Node != "n2" || id.RaftID != now || now == "n2-1" {
			t.Errorf("n2 is %s with server %s, the log knows it by %s", id.Node, id.RaftID, now)
		}
		if got := strings.Join(w.servers.changes, ", "); got != "remove n2, add n2, done" {
			t.Errorf("the servers: %s", got)
		}
		wants(t, n2.join(token), "this node belongs to cluster c already")
		wants(t, w.machine("n2").join(token), "was used already, by node n2")
	})
}

func TestJoinIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2 := w.machine("n2")
		wants(t, n2.join("holdfast-join-1.nonsense"), "damaged or incomplete")
		wants(t, n2.join(w.token("n3")), "the token is for node n3")
		wants(t, w.machine("n1").join(w.token("n1")), "node n1 is a member and leads the cluster")
		older := w.token("n2")
		w.token("n2")
		wants(t, n2.join(older), "not known")
		late := w.token("n2")
		time.Sleep(2 * time.Hour)
		wants(t, n2.join(late), "expired")
		if forever, _, err := w.n1.Token(t.Context(), api.Caller{}, api.NewToken{Node: "n2", TTL: 1e9}); err != nil || forever.Expires > (24*time.Hour).Seconds() {
			t.Errorf("a token for 30 years: %+v, %v", forever, err)
		}
		release, ok := n2.Hold()
		if !ok {
			t.Fatal("a node that does nothing is busy")
		}
		wants(t, n2.join(w.token("n2")), "creating or joining a cluster already")
		release()
		if len(w.servers.changes) > 0 || n2.has("identity") || n2.log >= 0 {
			t.Errorf("a refused node left something: %s", w.servers.changes)
		}
	})
}

// Without a leader the token is not consumed. If the leader is lost after that point, the node needs a new token, and
// belongs to no cluster until then.
func TestLeaderLossDuringJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2, token := w.machine("n2"), w.token("n2")
		w.c.Lead("")
		wants(t, n2.join(token), "no leader is known")
		w.c.Lead("n1")
		w.servers.locked = func() { w.c.Lead("n3") }
		wants(t, n2.join(token), consensus.ErrNotLeader.Error())
		if n2.has("identity") || slices.Contains(w.servers.changes, "add n2") || w.c.Member("n1").View().Node("n2").RaftID != "n2-1" {
			t.Errorf("half a member: %s", w.servers.changes)
		}
		w.servers.locked = nil
		w.c.Lead("n1")
		wants(t, n2.join(token), "was used already")
		if err := n2.join(w.token("n2")); err != nil {
			t.Error(err)
		}
	})
}

// A node that cannot start from the cluster's reply belongs to no cluster, and can join again.
func TestNodeThatFailsToStartCanRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2 := w.machine("n2")
		n2.put("raft/identity.json")
		n2.fails = errors.New("the port is in use")
		wants(t, n2.join(w.token("n2")), "the port is in use")
		if n2.has("identity") || n2.has("raft") {
			t.Error("something of the cluster is left")
		}
		n2.fails = nil
		if err := n2.join(w.token("n2")); err != nil {
			t.Error(err)
		}
	})
}

// A member that has lost its log must not continue under its old name. Its identity is set aside until it has joined
// again.
func TestIdentityIsSetAside(t *testing.T) {
	for _, tc := range []struct {
		name  string
		store bool  // its log is there
		aside bool  // a forced configuration has left it behind
		fails error // the error that Begin returns
		gone  bool
	}{
		{"its log is there", true, false, nil, false},
		{"its log is lost", false, false, nil, true},
		{"its log is lost while it begins", true, false, consensus.ErrNoIdentity, true},
		{"it was left behind", true, true, nil, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				n2 := w.machine("n2")
				if err := n2.join(w.token("n2")); err != nil {
					t.Fatal(err)
				}
				n2.now, n2.log = nil, -1 // the daemon stops
				if tc.store {
					n2.put("raft/identity.json")
				}
				n2.aside, n2.fails = tc.aside, tc.fails
				if err := n2.Start(t.Context()); err != nil {
					t.Fatal(err)
				}
				if !tc.gone {
					if n2.log != OwnLog || n2.now == nil || !n2.has("identity") {
						t.Errorf("it does not take part again: log %v", n2.log)
					}
					return
				}
				if n2.now != nil || n2.has("identity") || n2.has("raft") || !n2.has("identity.old") {
					t.Error("it takes part under its old name")
				}
				n2.aside, n2.fails = false, nil
				if err := n2.join(w.token("n2")); err != nil {
					t.Fatal(err)
				}
				if !n2.has("identity") || n2.has("identity.old") {
					t.Error("the old identity, which has keys, is still there")
				}
			})
		})
	}
}

// A daemon may learn only at startup that the cluster has continued without it.
func TestLeftBehindIsDetectedAtStartup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2 := w.machine("n2")
		if err := n2.Start(t.Context()); err != nil || n2.log >= 0 {
			t.Errorf("a node without a cluster: %v, log %v", err, n2.log)
		}
		if err := n2.join(w.token("n2")); err != nil {
			t.Fatal(err)
		}
		n2.put("raft/identity.json")
		n2.node.Name = "other"
		wants(t, n2.Start(t.Context()), "belongs to node n2, but the node file names other")
		n2.node.Name = "n2"
		n2.now = nil
		n2.fails = ErrLeftBehind
		if err := n2.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n2.has("identity") || !n2.has("identity.old") {
			t.Error("it keeps its name")
		}
	})
}

func TestCreateCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, c: membertest.New(t, "n1"), lan: fake.NewLAN()}
		n1 := w.machine("n1")
		create := func(c api.CreateCluster) (api.CreateClusterReply, error) {
			return n1.CreateCluster(t.Context(), api.Caller{}, c)
		}
		_, err := create(api.CreateCluster{Name: "c", Node: "n9"})
		wants(t, err, "the node file calls this node n1, not n9")
		_, err = create(api.CreateCluster{})
		wants(t, err, "the cluster has no name")
		n1.fails = errors.New("the disk is full")
		_, err = create(api.CreateCluster{Name: "c"})
		wants(t, err, "the disk is full")
		n1.fails = nil
		w.c.Lead("") // the log accepts nothing
		_, err = create(api.CreateCluster{Name: "c"})
		wants(t, err, consensus.ErrNotLeader.Error())
		if n1.has("identity") || n1.now != nil {
			t.Error("half a cluster is left")
		}
		w.c.Lead("n1")
		reply, err := create(api.CreateCluster{Name: "c"})
		if err != nil {
			t.Fatal(err)
		}
		view := w.c.Member("n1").View()
		if n1.log != NewLog || n1.beginning.Epoch != 1 || len(reply.Tokens) != 2 || reply.Tokens[0].Node != "n3" || reply.Index != view.Index ||
			view.ClusterID != reply.UUID || view.Node("n1").RaftID == "" {
			t.Errorf("log %v, beginning %+v, reply %+v", n1.log, n1.beginning, reply)
		}
		_, err = create(api.CreateCluster{Name: "d"})
		wants(t, err, "this node belongs to cluster c already")
	})
}

func TestLeave(t *testing.T) {
	three := []string{"n1", "n2", "n3"}
	on := func(s *state.State) { s.Nodes["n2"].Services = state.ServicesOn }
	heldOn := func(node string) func(*state.State) {
		return func(s *state.State) {
			s.Definition.ResourceGroups = []cluster.ResourceGroup{{Name: "g"}}
			s.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{node: {Held: true}}}}
		}
	}
	for _, tc := range []struct {
		name   string
		nodes  []string
		others error // the other nodes' answer to n1
		view   func(*state.State)
		local  Activity
		want   string
	}{
		{name: "the last node", nodes: three[:1]},
		{name: "a stopped cluster", nodes: three},
		{name: "a stopped cluster that the others have left", nodes: three, others: peer.ErrUnreachable},
		{name: "a running cluster", nodes: three, view: on, want: "first run: clmgr offline cluster"},
		{name: "a group on another node", nodes: three, view: heldOn("n2"), want: "still in the definition"},
		{name: "a removed node", nodes: three, view: on, others: peer.ErrRefused},
		{name: "a node that reaches nobody", nodes: three, view: on, others: peer.ErrUnreachable, want: "n2, n3 did not answer"},
		{name: "one of three is dead", nodes: three,
			view: func(s *state.State) { on(s); s.Nodes["n2"].Dead = &state.Death{} }},
		{name: "a silent node with a group", nodes: three, want: "clmgr confirm node_down n2",
			view: func(s *state.State) { heldOn("n2")(s); s.Nodes["n2"].Lost = &state.Loss{} }},
		{name: "one of two is dead", nodes: three[:2], others: peer.ErrUnreachable, want: "clmgr -f delete node n2",
			view: func(s *state.State) { on(s); s.Nodes["n2"].Dead = &state.Death{} }},
		{name: "a group in the log", nodes: three[:1], view: heldOn("n1"), want: "bring it offline first"},
		{name: "a group that the log does not show", nodes: three[:1], local: Activity{Groups: []string{"g"}}, want: "bring it offline first"},
		{name: "groups not probed yet", nodes: three[:1], local: Activity{Probing: true}, want: "still checking"},
		{name: "an armed deadman", nodes: three, others: peer.ErrRefused, local: Activity{Armed: true}, want: "watchdog of this node is armed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, c: membertest.New(t, tc.nodes...), lan: fake.NewLAN()}
				w.c.Intercept = func(string, string, string, []byte, func() ([]byte, error)) ([]byte, error) { return nil, tc.others }
				w.c.Found(membertest.Definition(tc.nodes...))
				n1 := w.machine("n1")
				n1.activity = tc.local
				n1.put("identity/key")
				n1.put("raft/identity.json")
				if err := n1.needs.Daemon.Begin(t.Context(), nil, OwnLog); err != nil {
					t.Fatal(err)
				}
				if tc.view != nil {
					view := *w.c.Member("n1").View()
					tc.view(&view)
					w.c.Show(&view)
				}
				release, _ := n1.Hold()
				_, err := n1.Leave(t.Context(), api.Caller{})
				wants(t, err, "already joining or leaving")
				release()
				_, err = n1.Leave(t.Context(), api.Caller{})
				if tc.want != "" {
					wants(t, err, tc.want)
				}
				if left := !n1.has("identity") && !n1.has("raft") && n1.now == nil; left != (tc.want == "") || left != (err == nil) {
					t.Errorf("it has left: %v, error %v", left, err)
				}
			})
		})
	}
}

type epoch uint64

func (e epoch) Epoch() uint64 { return uint64(e) }

// fakeDaemon implements Daemon for a machine.
type fakeDaemon struct{ m *machine }

func (fakeDaemon) Definition(_ context.Context, node string, c api.CreateCluster) (*cluster.Definition, lease.Params, error) {
	p, err := lease.Profile("")
	if c.Name == "" {
		err = errors.New("the cluster has no name")
	}
	return membertest.Definition(node, "n3", "n4"), p, err
}

func (d fakeDaemon) Prepare(b Beginning) error { d.m.beginning = b; return nil }
func (d fakeDaemon) Stop()                     { d.m.now = nil }
func (fakeDaemon) MayJoin() error              { return nil }

func (d fakeDaemon) SetLogAside() (bool, error) { return d.m.aside, nil }

func (d fakeDaemon) Begin(_ context.Context, id *identity.Identity, log Log) error {
	m := d.m
	m.log = log
	if errors.Is(m.fails, ErrLeftBehind) {
		m.aside = true
	}
	if m.fails == nil {
		m.now = NewAdmission(m.w.c.Member(m.name), AdmissionNeeds{Identity: id, Port: port, Servers: &m.w.servers, Recovery: epoch(1), Local: m})
	}
	return m.fails
}

func (d fakeDaemon) Current() (*Admission, error) {
	if d.m.now == nil {
		return nil, errors.New("this node belongs to no cluster")
	}
	return d.m.now, nil
}

func (d fakeDaemon) NewToken(ctx context.Context, who api.Caller, t api.NewToken) (api.JoinToken, error) {
	token, _, err := d.m.now.Token(ctx, who, t)
	if err != nil {
		return api.JoinToken{}, err
	}
	return *token, nil
}

func TestRefusedStoreOfWitnessNamesTheCommands(t *testing.T) {
	refused := fmt.Errorf("%w; %w", consensus.ErrAmnesia, consensus.ErrUntrusted)
	witness := &config.Node{Name: "n3", Witness: true, RunDir: "/run/holdfast-witness/shop"}
	err := AdviseWitness(witness, refused)
	wants(t, err, "systemctl reset-failed holdfast-witness@shop; systemctl clean --what=state holdfast-witness@shop")
	wants(t, err, "clmgr add token n3")
	if !errors.Is(err, consensus.ErrAmnesia) {
		t.Error("the cause is lost, so systemd would restart the daemon in a loop")
	}
	if AdviseWitness(witness, os.ErrPermission).Error() != os.ErrPermission.Error() || AdviseWitness(&config.Node{}, refused).Error() != refused.Error() {
		t.Error("another error, or a node, gets the advice to delete its state")
	}
}
