package voters

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

const (
	volume1 = "11111111-1111-1111-1111-111111111111"
	volume2 = "22222222-2222-2222-2222-222222222222"
)

// servers is a fake log that models only its servers. All of them receive the log, except those in silent.
type servers struct {
	now     func() lease.Instant
	refuses func(change string) error

	mu        sync.Mutex
	voters    map[string]bool // by server id
	silent    map[string]bool
	changes   []string
	successor string
}

func (s *servers) Configuration() []consensus.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []consensus.Server
	for id, voter := range s.voters {
		out = append(out, consensus.Server{ID: id, Voter: voter})
	}
	slices.SortFunc(out, func(a, b consensus.Server) int { return strings.Compare(a.ID, b.ID) })
	return out
}

func (s *servers) Followers() map[string]consensus.Follower {
	out := map[string]consensus.Follower{}
	for _, server := range s.Configuration() {
		if server.ID != "n1-1" && !s.silent[server.ID] {
			out[server.ID] = consensus.Follower{Contact: s.now(), LastIndex: 100}
		}
	}
	return out
}

func (s *servers) Stats() consensus.Stats { return consensus.Stats{LastIndex: 100} }

func (s *servers) change(what, id string, f func()) error {
	if s.refuses != nil {
		if err := s.refuses(what + " " + id); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes = append(s.changes, what+" "+id)
	f()
	return nil
}

func (s *servers) AddNonvoter(_ context.Context, id string) error {
	return s.change("add", id, func() { s.voters[id] = false })
}

func (s *servers) AddVoter(_ context.Context, id string) error {
	return s.change("vote", id, func() { s.voters[id] = true })
}

func (s *servers) Demote(_ context.Context, id string) error {
	return s.change("demote", id, func() { s.voters[id] = false })
}

func (s *servers) Remove(_ context.Context, id string) error {
	return s.change("remove", id, func() { delete(s.voters, id) })
}

func (s *servers) TransferLeadership(_ context.Context, to string) error {
	s.successor = to
	return nil
}

func (s *servers) Confirm(q consensus.ConfirmRequest) consensus.ConfirmReply {
	return consensus.ConfirmReply{Term: q.Term}
}

// leader creates the Voters of n1, which leads a cluster with this definition. given lists the servers; a "+" marks a
// voter.
func leader(t *testing.T, d *cluster.Definition, given string) (*membertest.Cluster, *Voters, *servers) {
	t.Helper()
	c := membertest.New(t, "n1", "n2", "n3")
	c.Found(d)
	log := &servers{now: c.Clock.Now, voters: map[string]bool{}, silent: map[string]bool{}}
	for id := range strings.FieldsSeq(given) {
		name, voter := strings.CutSuffix(id, "+")
		log.voters[name] = voter
	}
	v := New(c.Member("n1"), Needs{RaftID: "n1-1", Log: log, Volume: aliveFunc(func(server string) bool { return !log.silent[server] }),
		Recovery: asked("n2")})
	return c, v, log
}

// passes makes the loop call Pass until nothing changes.
func passes(v *Voters) {
	for range 10 {
		v.OnLoop(func() {
			if led := v.Term(); led != nil {
				v.Pass(led, v.View())
			}
		})
		synctest.Wait()
		time.Sleep(time.Second)
	}
}

func withVolume(d *cluster.Definition, uuid string) *cluster.Definition {
	d.Repositories = []cluster.Repository{{Name: "r", Device: "/dev/r", UUID: uuid}}
	return d
}

func TestVotersFollowDefinition(t *testing.T) {
	for _, tc := range []struct {
		name   string
		d      *cluster.Definition
		given  string
		silent string
		want   string // the changes, in order
	}{
		{"the last voter is alone", membertest.Definition("n1"), "n1-1+", "", ""},
		{"nodes that have joined get votes", membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1 n3-1", "", "vote n2-1, vote n3-1"},
		{"two votes stand no loss, so one newcomer waits for the other", membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1 n3-1", "n3-1", ""},
		{"a deleted node leaves", membertest.Definition("n1", "n2"), "n1-1+ n2-1+ n3-1+", "", "remove n3-1"},
		{"the volume votes before the deleted node leaves", withVolume(membertest.Definition("n1", "n2"), volume1),
			"n1-1+ n2-1+ n3-1+", "", "add repository-" + volume1 + ", vote repository-" + volume1 + ", remove n3-1"},
		{"a deleted node keeps its vote while the volume is silent", withVolume(membertest.Definition("n1", "n2"), volume1),
			"n1-1+ n2-1+ n3-1+ repository-" + volume1, "repository-" + volume1, ""},
		{"a new volume takes the vote over", withVolume(membertest.Definition("n1", "n2"), volume2), "n1-1+ n2-1+ repository-" + volume1 + "+", "",
			"add repository-" + volume2 + ", vote repository-" + volume2 + ", remove repository-" + volume1},
		{"an old volume votes on while the new one is silent", withVolume(membertest.Definition("n1", "n2"), volume2),
			"n1-1+ n2-1+ repository-" + volume1 + "+", "repository-" + volume2, "add repository-" + volume2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, v, log := leader(t, tc.d, tc.given)
				log.silent[tc.silent] = true
				passes(v)
				if got := strings.Join(log.changes, ", "); got != tc.want {
					t.Errorf("the changes were %q, want %q", got, tc.want)
				}
			})
		})
	}
}

// A refused change is tried again, and does not hold up the others for ever.
func TestRefusedChangeIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, v, log := leader(t, membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1 n3-1")
		refused := 0
		log.refuses = func(string) error {
			if refused++; refused <= 2 {
				return errors.New("another change is under way")
			}
			return nil
		}
		passes(v)
		if got := strings.Join(log.changes, ", "); got != "vote n2-1, vote n3-1" {
			t.Errorf("the changes were %q after two refusals", got)
		}
	})
}

// A leader that is deposed in the middle of a change starts no other.
func TestLeaderLostBetweenTwoSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, v, log := leader(t, membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1 n3-1")
		log.refuses = func(change string) error {
			if change == "vote n3-1" {
				c.Lead("n2")
				return consensus.ErrNotLeader
			}
			return nil
		}
		passes(v)
		if got := strings.Join(log.changes, ", "); got != "vote n2-1" {
			t.Errorf("the changes were %q", got)
		}
	})
}

// While a newcomer is being admitted, the loop changes no server. Afterwards it continues from the new configuration.
func TestAdmissionLockBlocksServerChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, v, log := leader(t, membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1 n3-1")
		unlock, err := v.Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		passes(v)
		if len(log.changes) > 0 {
			t.Errorf("the servers were changed under the lock: %s", log.changes)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := v.Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a second lock gives %v", err)
		}
		log.mu.Lock()
		delete(log.voters, "n3-1")
		log.mu.Unlock()
		unlock()
		passes(v)
		if len(log.changes) > 0 {
			t.Errorf("the voters were changed by an older plan: %s", log.changes)
		}
	})
}

// The vote of a node that is proven dead goes to a live node.
func TestDeadVoterIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, v, log := leader(t, membertest.Definition("n1", "n2", "n3", "n4"), "n1-1+ n2-1+ n3-1+ n4-1")
		log.silent["n3-1"] = true
		passes(v)
		if len(log.changes) > 0 {
			t.Errorf("a silent voter lost its vote without proof: %s", log.changes)
		}
		c.Commit(&state.Command{Proof: &state.Proof{Node: "n3", Incarnation: c.Member("n1").View().Node("n3").Incarnation, Kind: state.ProofOperator}})
		passes(v)
		if got := strings.Join(log.changes, ", "); !strings.Contains(got, "demote n3-1") || !strings.Contains(got, "vote n4-1") {
			t.Errorf("the changes were %q", got)
		}
	})
}

func TestHandOver(t *testing.T) {
	for _, tc := range []struct{ name, given, silent, want string }{
		{"to a voter that answers", "n1-1+ n2-1+ n3-1+", "n2-1", "n3-1"},
		{"never to the volume", "n1-1+ n3-1+ repository-" + volume1 + "+", "", "n3-1"},
		{"to nobody, if only the volume answers", "n1-1+ n3-1+ repository-" + volume1 + "+", "n3-1", "nobody"},
		{"to nobody, if this node votes alone", "n1-1+ n2-1", "", "nobody"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, v, log := leader(t, membertest.Definition("n1", "n2", "n3"), tc.given)
			log.silent[tc.silent], log.successor = true, "nobody"
			v.HandOver()
			if log.successor != tc.want {
				t.Errorf("the lead went to %s, want %s", log.successor, tc.want)
			}
		})
	}
}

func TestHandOverOnlyToNodeThatIsFit(t *testing.T) {
	for fit, want := range map[string]string{"n3": "n3-1", "none": "nobody"} {
		_, v, log := leader(t, membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1+ n3-1+")
		log.successor = "nobody"
		if given := v.HandOverTo(func(node string) bool { return node == fit }); log.successor != want || given != (fit != "none") {
			t.Errorf("%s is fit, and the lead went to %s (%v)", fit, log.successor, given)
		}
	}
}

// This voter confirms a leader's term only after it has asked that leader what the log knows of this node's store.
func TestConfirm(t *testing.T) {
	c, v, _ := leader(t, membertest.Definition("n1", "n2", "n3"), "n1-1+ n2-1+ n3-1+")
	ask := func(node string) (consensus.ConfirmReply, error) {
		return member.Ask[consensus.ConfirmReply](t.Context(), c.Member(node), "n1", MethodConfirm, consensus.ConfirmRequest{Term: 7})
	}
	if a, err := ask("n2"); err != nil || a.Term != 7 {
		t.Errorf("the voter answers %+v, %v", a, err)
	}
	if a, err := ask("n3"); err == nil {
		t.Errorf("a node that was not asked got the answer %+v", a)
	}
	v.needs.Links = confirmingNode("n2")
	if a, err := v.AskConfirm(t.Context(), "n2-1", consensus.ConfirmRequest{}); err != nil || a.Term != 9 {
		t.Errorf("asking a voter gives %+v, %v", a, err)
	}
}

type aliveFunc func(server string) bool

func (f aliveFunc) Alive(server string) bool { return f(server) }

// asked is the only node that Recovery has asked.
type asked string

func (a asked) HasAsked(node string) bool { return node == string(a) }

// confirmingNode is the only node that answers, and only to MethodConfirm.
type confirmingNode string

func (n confirmingNode) Call(_ context.Context, node, method string, _ []byte) ([]byte, error) {
	if node != string(n) || method != MethodConfirm {
		return nil, errors.New("the call goes to " + node)
	}
	return []byte(`{"term":9}`), nil
}
