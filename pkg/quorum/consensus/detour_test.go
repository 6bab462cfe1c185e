package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// byCalls is a cluster of a, b and c whose streams pass nothing. Each call arrives again two seconds later, and one that
// needs more than two frames never arrives.
type byCalls struct {
	*cluster
	lossy, behind atomic.Bool // behind: every server knows of a longer log
	away          atomic.Pointer[[]string]
	onCall        atomic.Pointer[func(from string, m message)]
}

func (c *byCalls) reach(from, to string) (*Node, error) {
	s, away := c.server(to), *c.away.Load()
	if s == nil || slices.Contains(away, from) || slices.Contains(away, to) {
		return nil, errors.New("no answer")
	}
	return s.node, nil
}

func (c *byCalls) call(ctx context.Context, from, to string, body []byte) ([]byte, error) {
	if m, err := unpack[message](body); err == nil && c.onCall.Load() != nil {
		(*c.onCall.Load())(from, m)
	}
	_ = sleep.For(ctx, 10*time.Millisecond)
	n, err := c.reach(from, to)
	if err != nil || len(body) > 2200 {
		return nil, errors.New("no answer")
	}
	time.AfterFunc(2*time.Second, func() { _, _ = n.Receive(context.Background(), body) })
	return n.Receive(ctx, body)
}

func withoutStreams(t *testing.T, test func(t *testing.T, c *byCalls, lead *Lead)) {
	synctest.Test(t, func(t *testing.T) {
		c := &byCalls{cluster: newCluster(t)}
		defer c.close()
		c.away.Store(new([]string))
		c.tune = func(cfg *Config) {
			cfg.Detour = func(to string) Call {
				if !c.lossy.Load() {
					return nil
				}
				return func(ctx context.Context, message []byte) ([]byte, error) { return c.call(ctx, cfg.ID, to, message) }
			}
			cfg.Ahead = func() (end era.Position) {
				if c.behind.Load() {
					end.Term = 1 << 60
				}
				return end
			}
		}
		c.intercept = func(from, to string, _ ConfirmRequest, ask func() (ConfirmReply, error)) (ConfirmReply, error) {
			if _, err := c.reach(from, to); err != nil {
				return ConfirmReply{}, err
			}
			return ask()
		}
		lead := c.form("a", "b", "c")
		_, err := lead.Confirm(c.timeout(time.Second))
		must(t, err)
		time.Sleep(5 * time.Second)
		c.lossy.Store(true)
		c.lan.Isolate("a")
		c.lan.Isolate("b")
		test(t, c, lead)
	})
}

func TestBacklogCrossesLossyWay(t *testing.T) {
	withoutStreams(t, func(t *testing.T, c *byCalls, lead *Lead) {
		c.away.Store(&[]string{"c"})
		for i := range 100 {
			c.propose(lead, fmt.Sprint(i, strings.Repeat("x", 10*i)))
		}
		c.away.Store(new([]string))
		same := func() bool { return slices.Equal(c.server("c").fsm.list(), c.server("a").fsm.list()) }
		c.eventually(5*time.Second, "c has all entries", same)
		if time.Sleep(time.Minute); lead.Ctx.Err() != nil || !same() {
			t.Errorf("late copies have changed the log, or ended the lead: %v", lead.Ctx.Err())
		}
	})
}

func TestOnlyAMajorityLeadsAcrossLossyWays(t *testing.T) {
	withoutStreams(t, func(t *testing.T, c *byCalls, old *Lead) {
		c.away.Store(&[]string{"a"})
		if _, err := old.Propose(c.timeout(time.Second), []byte("alone")); err == nil {
			t.Error("one server has committed")
		}
		_, lead := c.anyLead(5*time.Second, "b", "c")
		c.propose(lead, "together")
		c.away.Store(new([]string))
		c.eventually(5*time.Second, "a follows", func() bool { return slices.Equal(c.server("a").fsm.list(), []string{"together"}) })
	})
}

func TestLateCopyOfAHandoverDeposesNobody(t *testing.T) {
	withoutStreams(t, func(t *testing.T, c *byCalls, old *Lead) {
		c.propose(old, "x")
		must(t, old.node.TransferLeadership(c.timeout(5*time.Second), "b"))
		lead := c.nextLead("b", time.Second)
		if time.Sleep(10 * time.Second); lead.Ctx.Err() != nil {
			t.Error("b was deposed")
		}
	})
}

// The heir's votes are slow here, so that its answer to a heartbeat ends the old lead before its term arrives.
func TestLeaderDoesNotStandAgainstItsHeir(t *testing.T) {
	withoutStreams(t, func(t *testing.T, c *byCalls, old *Lead) {
		c.propose(old, "x")
		c.away.Store(&[]string{"c"}) // raft ignores the heir's answer if it has another's first
		time.Sleep(5 * time.Second)
		c.onCall.Store(new(func(from string, m message) {
			switch {
			case from == "a" && (m.PreVote != nil || m.Vote != nil):
				t.Error("a stands for election after it has handed the leadership over")
			case m.Vote != nil:
				<-old.Ctx.Done()
				time.Sleep(50 * time.Millisecond)
			}
		}))
		must(t, old.node.TransferLeadership(c.timeout(5*time.Second), "b"))
		c.nextLead("b", time.Second)
	})
}

// A vote that went straight to raft could elect a server that was restored from a snapshot.
func TestVoteByCallIsScreened(t *testing.T) {
	withoutStreams(t, func(t *testing.T, c *byCalls, lead *Lead) {
		body, err := pack(message{Vote: &raft.RequestVoteRequest{RPCHeader: c.server("c").node.header(), Term: lead.Term + 1,
			LastLogTerm: lead.Term, LastLogIndex: 1000, LeadershipTransfer: true}})
		must(t, err)
		for _, behind := range []bool{true, false} {
			c.behind.Store(behind)
			answer, err := c.server("b").node.Receive(t.Context(), body)
			must(t, err)
			if r, err := unpack[reply[raft.RequestVoteResponse]](answer); err != nil || r.Response.Granted == behind {
				t.Errorf("behind a known log: %v, and the answer is %+v, %v", behind, r, err)
			}
		}
	})
}

func TestPieceCommitsNothingBeyondItself(t *testing.T) {
	data := make([]byte, pieceSize)
	piece, rest := cutPiece(raft.AppendEntriesRequest{PrevLogEntry: 4, PrevLogTerm: 1, LeaderCommitIndex: 6,
		Entries: []*raft.Log{{Index: 5, Term: 2, Data: data}, {Index: 6, Term: 3, Data: data}}})
	if len(piece.Entries) != 1 || piece.PrevLogEntry != 4 || piece.LeaderCommitIndex != 5 {
		t.Errorf("the first piece is %+v", piece)
	}
	if len(rest.Entries) != 1 || rest.PrevLogEntry != 5 || rest.PrevLogTerm != 2 || rest.LeaderCommitIndex != 6 {
		t.Errorf("the rest is %+v", rest)
	}
}
