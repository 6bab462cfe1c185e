package keys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// A ring is a cluster of n1, n2 and n3 with a common CA, together with the nodes' loops.
type ring struct {
	t       *testing.T
	c       *membertest.Cluster
	nodes   map[string]*Keys
	dirs    map[string]string
	off     map[string]bool   // its daemon does nothing
	lags    map[string]bool   // its log is known to be behind
	gossip  map[string]string // each node's sequence of key numbers
	renewed []string          // nodes, in the order in which they reconnected
	breaks  error             // some of a node's connections cannot be re-established
}

// ringLinks is a node's end of the connections.
type ringLinks struct {
	noLinks
	r    *ring
	node string
}

func (l ringLinks) Renewed(context.Context) error {
	l.r.renewed = append(l.r.renewed, l.node)
	return l.r.breaks
}

func newRing(t *testing.T) *ring {
	t.Helper()
	names := []string{"n1", "n2", "n3"}
	r := &ring{t: t, c: membertest.New(t, names...), nodes: map[string]*Keys{}, dirs: map[string]string{}, off: map[string]bool{}, lags: map[string]bool{},
		gossip: map[string]string{}}
	r.c.Found(membertest.Definition(names...))
	var first *identity.Identity
	for _, name := range names {
		r.dirs[name] = filepath.Join(t.TempDir(), "identity")
		id, err := identity.NewCluster(r.dirs[name], "c", name)
		if first == nil {
			first = id
		} else {
			id, err = joinedBy(first, r.dirs[name], name)
		}
		if err != nil {
			t.Fatal(err)
		}
		k := New(r.c.Member(name), Needs{Identity: id, StateDir: t.TempDir(),
			Links: ringLinks{r: r, node: name}, Log: ringLinks{r: r}, Rings: ringLinks{r: r, node: name}})
		if _, err := k.GossipKeys(); err != nil {
			t.Fatal(err)
		}
		r.nodes[name] = k
	}
	r.run(20 * time.Second) // the log learns the members' keys
	if keys, open := r.view().MemberKeys(); len(keys) != 3 || len(open) != 0 {
		t.Fatalf("the log has the keys %v, and lacks %v", keys, open)
	}
	return r
}

// joinedBy creates an identity as a member issues it to a newcomer.
func joinedBy(by *identity.Identity, dir, name string) (*identity.Identity, error) {
	text, _ := identity.NewToken(by.ClusterName, by.ClusterUUID, by.CAFingerprint(), []string{"192.0.2.1:1"}, name)
	token, err := identity.ParseToken(text)
	if err != nil {
		return nil, err
	}
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	joining, err := identity.Join(dir, token)
	if err != nil {
		return nil, err
	}
	reply, err := by.Admit(joining.Request(), name+"-1", 0, 0, nil)
	if err != nil {
		return nil, err
	}
	return joining.Finish(reply)
}

func (r *ring) view() *state.State { return r.c.Member("n1").View() }

func (r *ring) applied() map[string]consensus.Follower {
	out := map[string]consensus.Follower{}
	for name := range r.nodes {
		if !r.lags[name] {
			out[name+"-1"] = consensus.Follower{LastIndex: r.view().Index}
		}
	}
	return out
}

// run runs a pass of every node's loop twice a second. The last node goes first, so that the expected order cannot
// arise by chance.
func (r *ring) run(d time.Duration) {
	for range d / (500 * time.Millisecond) {
		for _, name := range slices.Backward(r.view().NodeNames()) {
			m, k := r.c.Member(name), r.nodes[name]
			if r.off[name] {
				continue
			}
			m.OnLoop(func() {
				k.Pass(m.View(), m.Now())
				if led := m.Term(); led != nil {
					k.Lead(led, noVolume{}, m.View(), m.Now())
				}
			})
			synctest.Wait() // one at a time, so that their order can be observed
		}
		time.Sleep(500 * time.Millisecond)
		synctest.Wait()
	}
}

// Each node renews its certificate in turn. Its old one becomes invalid as soon as it reports that it uses the new one.
func TestCertificatesAreRenewedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		r.breaks = errors.New("one call does not end")
		number := r.c.Commit(&state.Command{RenewCerts: &state.RenewCerts{}}).Index
		r.run(20 * time.Second)
		if got := strings.Join(r.renewed, " "); got != "n1 n2 n3" {
			t.Errorf("renewed by: %s", got)
		}
		keys, _ := r.view().MemberKeys()
		for name, k := range r.nodes {
			if k.id.Number() != number || k.CertFloor(name) != number || keys[name] != k.id.KeyDigest() || r.view().CertWanted(name) != 0 {
				t.Errorf("node %s uses certificate %d, older than %d are void, wanted %d", name, k.id.Number(), k.CertFloor(name), r.view().CertWanted(name))
			}
		}
	})
}

// A node that does not renew its certificate delays the others only for a while. It renews when it is back, and
// meanwhile no certificate that a live node uses becomes invalid.
func TestRenewalSkipsSilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		r.off["n1"] = true
		r.c.Lead("n3")
		number := r.c.Commit(&state.Command{RenewCerts: &state.RenewCerts{}}).Index
		r.run(renewPatience - time.Second)
		if len(r.renewed) > 0 {
			t.Fatalf("%v did not wait for n1", r.renewed)
		}
		r.run(renewPatience)
		if got := strings.Join(r.renewed, " "); got != "n2 n3" || r.nodes["n1"].CertFloor("n1") > r.nodes["n1"].id.Number() {
			t.Errorf("renewed by %s; of n1 all below %d are void, it uses %d", got, r.nodes["n1"].CertFloor("n1"), r.nodes["n1"].id.Number())
		}
		r.off["n1"] = false
		r.run(10 * time.Second)
		if r.nodes["n1"].id.Number() != number || r.view().CertFloor("n1") != number {
			t.Errorf("n1 is back and uses certificate %d", r.nodes["n1"].id.Number())
		}
	})
}

// If a forced configuration has cut the log, a node may know a newer list of keys than the log has. It follows the log
// again as soon as the log has caught up.
func TestKeysFollowLogAfterForcedConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		lost := r.view().Index + 30
		n2 := r.nodes["n2"].id
		n2.FollowKeys(&identity.Keyring{At: lost, Keys: map[string]string{"n1": "lost with the log"}})
		r.c.Commit(&state.Command{RenewCerts: &state.RenewCerts{Nodes: []string{"n1"}}})
		r.run(5 * time.Second)
		if len(n2.Keyring().Keys) != 1 || r.view().Index >= lost {
			t.Fatalf("at entry %d, n2 goes by %v", r.view().Index, n2.Keyring())
		}
		for r.view().Index < lost {
			r.c.Commit(&state.Command{TokenAdd: &state.TokenAdd{Hash: strings.Repeat("0", 64), Node: "n3", Expires: time.Now().Add(time.Hour), Sole: true}})
		}
		r.run(time.Second)
		if keys, _ := r.view().MemberKeys(); !maps.Equal(n2.Keyring().Keys, keys) {
			t.Errorf("n2 goes by %v, the log has %v", n2.Keyring().Keys, keys)
		}
	})
}

// A certificate that cannot be stored is not used. The old one stays valid, and the node tries again.
func TestRenewalFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		dir := r.dirs["n2"]
		if err := os.Rename(dir, dir+".away"); err != nil {
			t.Fatal(err)
		}
		before := r.nodes["n2"].id.Number()
		number := r.c.Commit(&state.Command{RenewCerts: &state.RenewCerts{Nodes: []string{"n2"}}}).Index
		r.run(5 * time.Second)
		if n := r.nodes["n2"]; n.id.Number() != before || n.CertFloor("n2") > before {
			t.Errorf("n2 uses certificate %d, older than %d are void", n.id.Number(), n.CertFloor("n2"))
		}
		if err := os.Rename(dir+".away", dir); err != nil {
			t.Fatal(err)
		}
		r.run(renewPatience)
		if got := r.nodes["n2"].id.Number(); got != number {
			t.Errorf("n2 still uses certificate %d", got)
		}
	})
}

// The new gossip key is used for sending only once every live node understands it, and the old one is removed only when
// no node sends with it. A new leader continues where the previous one stopped.
func TestGossipKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		old := r.view().GossipKeyNumbers()[0]
		added := r.c.Commit(&state.Command{GossipKey: &state.GossipKey{Step: state.KeyAdd}}).Index
		r.lags["n3"] = true
		r.run(30 * time.Second)
		if got := r.view().GossipKeyNumbers(); !slices.Equal(got, []uint64{old, added}) {
			t.Fatalf("with n3 behind, the keys are %v", got)
		}
		r.lags["n3"], r.lags["n2"] = false, true
		r.c.Lead("n2") // it does not wait for itself
		r.run(30 * time.Second)
		if got := r.view().GossipKeyNumbers(); !slices.Equal(got, []uint64{added}) || r.view().NextGossipStep() != nil {
			t.Errorf("the keys are %v at the end", got)
		}
		for name, keys := range r.gossip {
			if keys != "2 2 1 " {
				t.Errorf("node %s had %skeys in force", name, keys)
			}
		}
	})
}

// The new CA signs only once every member has its key, and the old one is forgotten only when no one needs it. If a
// leader is lost with the only copy of the key, no harm is done: the next leader creates another CA.
func TestCARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t)
		old := r.nodes["n1"].id.SigningCA()
		r.c.Cut("n2", true)
		r.c.Cut("n3", true)
		r.c.Commit(&state.Command{CA: &state.CAStep{Step: state.CABegin}})
		r.run(5 * time.Second)
		lost := r.view().NextCA().Name
		if lost == "" || !r.nodes["n1"].id.HoldsCA(lost) || r.nodes["n2"].id.HoldsCA(lost) {
			t.Fatalf("n1 should be the only one with the next CA, %q", lost)
		}
		r.off["n1"] = true
		r.c.Cut("n1", true)
		r.c.Cut("n2", false)
		r.c.Cut("n3", false)
		r.c.Lead("n2")
		r.run(30 * time.Second)
		next := r.view().NextCA()
		if next == nil || next.Name == lost || next.Used != 0 || r.nodes["n3"].id.SigningCA() != old || !r.nodes["n3"].id.HoldsCA(next.Name) {
			t.Fatalf("while n1 is away: %+v", next)
		}
		r.c.Cut("n1", false)
		r.off["n1"] = false
		r.run(2 * time.Minute)
		if r.view().NextCA() != nil {
			t.Fatalf("the rotation has not ended: waiting for %v", r.view().CAWaits())
		}
		for name, k := range r.nodes {
			if k.id.SigningCA() != next.Name || k.id.HoldsCA(old) || k.id.HoldsCA(lost) {
				t.Errorf("node %s signs with %s, want %s; it holds the old CA: %v, the lost one: %v", name, k.id.SigningCA(), next.Name, k.id.HoldsCA(old), k.id.HoldsCA(lost))
			}
		}
		if a := r.nodes["n1"].Authority(r.view()); a.Name != next.Name || a.Step != "" || len(a.Waits) > 0 {
			t.Errorf("the status says %+v", a)
		}
	})
}

func (l ringLinks) Followers() map[string]consensus.Follower { return l.r.applied() }
func (ringLinks) Reconcile(*cluster.Definition)              {}

func (l ringLinks) SetKeys(keys [][]byte) error {
	l.r.gossip[l.node] += fmt.Sprintf("%d ", len(keys))
	return nil
}

// noVolume is the list of members of a cluster without a repository volume.
type noVolume struct{}

func (noVolume) LeftOff(*state.State) bool { return true }

type noLinks struct{}

func (noLinks) CheckCertificates()            {}
func (noLinks) CheckClients()                 {}
func (noLinks) Renewed(context.Context) error { return nil }
