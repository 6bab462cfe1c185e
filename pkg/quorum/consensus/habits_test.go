package consensus

import (
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// These tests run the library without any of our code. Each pins a habit on which a message of
// docs/design/0024-made-up-messages.md relies, so that a new version which changes one fails here by name.

// A plainRaft is the server a of three. The test plays b and c. Its log begins with the configuration: entry 1 of term 1.
type plainRaft struct {
	*raft.Raft
	t    *testing.T
	peer *raft.InmemTransport

	mu     sync.Mutex
	answer func(request any) (any, error)
	asked  []any
}

type idleFSM struct{}

func (idleFSM) Apply(*raft.Log) any                 { return nil }
func (idleFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (idleFSM) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }

// plainTimeout is that of heartbeats, elections and the leader's lease.
const plainTimeout = time.Second

var errNobody = errors.New("nobody answers")

func withPlainRaft(t *testing.T, test func(*plainRaft)) {
	synctest.Test(t, func(t *testing.T) {
		p := &plainRaft{t: t, answer: func(any) (any, error) { return nil, errNobody }}
		_, own := raft.NewInmemTransport("a")
		all, stop := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}}}, make(chan struct{})
		for _, id := range []raft.ServerAddress{"c", "b"} {
			_, p.peer = raft.NewInmemTransport(id)
			own.Connect(id, p.peer)
			p.peer.Connect("a", own)
			all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(id), Address: id})
			go p.play(p.peer, stop)
		}
		cfg, store, snapshots := raft.DefaultConfig(), raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		cfg.LocalID, cfg.Logger = "a", hclog.NewNullLogger()
		cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = plainTimeout, plainTimeout, plainTimeout
		err := raft.BootstrapCluster(cfg, store, store, snapshots, own, all)
		if err == nil {
			p.Raft, err = raft.NewRaft(cfg, idleFSM{}, store, store, snapshots, own)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := p.Shutdown().Error(); err != nil {
				t.Error(err)
			}
			close(stop)
			time.Sleep(time.Minute) // its last requests time out
		}()
		test(p)
	})
}

func (p *plainRaft) play(from *raft.InmemTransport, stop <-chan struct{}) {
	for {
		select {
		case rpc := <-from.Consumer():
			p.mu.Lock()
			p.asked = append(p.asked, rpc.Command)
			answer := p.answer
			p.mu.Unlock()
			rpc.Respond(answer(rpc.Command))
		case <-stop:
			return
		}
	}
}

// othersAnswer sets how b and c answer. They give their pre-votes and votes, unless own has an answer.
func (p *plainRaft) othersAnswer(own func(request any) any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answer = func(request any) (any, error) {
		if answer := own(request); answer != nil {
			return answer, nil
		}
		switch q := request.(type) {
		case *raft.RequestPreVoteRequest:
			return &raft.RequestPreVoteResponse{Term: q.Term, Granted: true}, nil
		case *raft.RequestVoteRequest:
			return &raft.RequestVoteResponse{Term: q.Term, Granted: true}, nil
		}
		return nil, errNobody
	}
}

// sentBy returns the requests of one kind that the server has sent so far.
func sentBy[R any](p *plainRaft) (list []R) {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range p.asked {
		if q, ok := request.(R); ok {
			list = append(list, q)
		}
	}
	return list
}

// tellPlain sends the server a request, and returns its answer.
func tellPlain[Q, A any](p *plainRaft, send func(raft.ServerID, raft.ServerAddress, *Q, *A) error, request Q) (answer A) {
	p.t.Helper()
	if err := send("a", "a", &request, &answer); err != nil {
		p.t.Fatal(err)
	}
	synctest.Wait()
	return answer
}

func headerOf(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

// takes reports whether the server accepts a message of the leader b.
func (p *plainRaft) takes(request raft.AppendEntriesRequest) bool {
	p.t.Helper()
	request.RPCHeader = headerOf("b")
	return tellPlain(p, p.peer.AppendEntries, request).Success
}

func entriesOfTerm(term uint64, indexes ...uint64) (list []*raft.Log) {
	for _, index := range indexes {
		list = append(list, &raft.Log{Index: index, Term: term, Type: raft.LogCommand})
	}
	return list
}

func TestRaftTakesTheTermOfANamelessCandidateButKeepsItsVote(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.takes(raft.AppendEntriesRequest{Term: 2})
		raise := raft.RequestVoteRequest{RPCHeader: headerOf(""), Term: 7, LeadershipTransfer: true}
		if tellPlain(p, p.peer.RequestVote, raise).Granted || p.CurrentTerm() != 7 || p.State() != raft.Follower {
			t.Errorf("it is a %v in term %d, or has voted", p.State(), p.CurrentTerm())
		}
		if !tellPlain(p, p.peer.RequestVote, raft.RequestVoteRequest{RPCHeader: headerOf("c"), Term: 7, LastLogIndex: 1, LastLogTerm: 1}).Granted {
			t.Error("its vote in that term is spent")
		}
	})
}

func TestRaftStandsAtOnceForATimeoutNowFromAnybody(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.takes(raft.AppendEntriesRequest{Term: 2})
		tellPlain(p, p.peer.TimeoutNow, raft.TimeoutNowRequest{RPCHeader: headerOf("")})
		votes := sentBy[*raft.RequestVoteRequest](p)
		if len(votes) != 2 || votes[0].Term != 3 || !votes[0].LeadershipTransfer || len(sentBy[*raft.RequestPreVoteRequest](p)) > 0 {
			t.Errorf("it should ask both for votes in term 3, against their leader and without a pre-vote: %+v", votes)
		}
		if p.State() != raft.Candidate {
			t.Errorf("without a vote it is a %v", p.State())
		}
	})
}

func TestRaftChangesNothingForAPreVoteAndRefusesItUnderALeader(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		ask := raft.RequestPreVoteRequest{RPCHeader: headerOf("c"), Term: 5, LastLogIndex: 1, LastLogTerm: 1}
		if !tellPlain(p, p.peer.RequestPreVote, ask).Granted || p.CurrentTerm() != 1 {
			t.Errorf("without a leader it refuses, or has gone to term %d", p.CurrentTerm())
		}
		p.takes(raft.AppendEntriesRequest{Term: 2})
		if tellPlain(p, p.peer.RequestPreVote, ask).Granted || p.CurrentTerm() != 2 {
			t.Errorf("under a leader it agrees, or has gone to term %d", p.CurrentTerm())
		}
	})
}

func TestRaftCommitsOnANoticeOnlyIfItHasThatEntry(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.takes(raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entriesOfTerm(2, 2, 3)})
		notice := func(term, index uint64) bool {
			return p.takes(raft.AppendEntriesRequest{Term: term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index})
		}
		if notice(2, 4) || p.CommitIndex() != 0 {
			t.Errorf("after the notice of an entry that it lacks, %d are committed", p.CommitIndex())
		}
		if !notice(2, 2) || p.CommitIndex() != 2 || p.LastIndex() != 3 {
			t.Errorf("after the notice of entry 2, %d of %d are committed", p.CommitIndex(), p.LastIndex())
		}
		if notice(3, 3) || p.CommitIndex() != 2 {
			t.Errorf("after the notice of another term's entry 3, %d are committed", p.CommitIndex())
		}
	})
}

func TestRaftTakesEntriesInPieces(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.takes(raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entriesOfTerm(2, 2, 3, 4)})
		// The next leader has entry 2 as well, but others after it.
		first := raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entriesOfTerm(2, 2), LeaderCommitIndex: 2}
		if !p.takes(first) || p.CommitIndex() != 2 {
			t.Errorf("after the first piece, %d are committed", p.CommitIndex())
		}
		rest := raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 2, PrevLogTerm: 2, Entries: entriesOfTerm(3, 3), LeaderCommitIndex: 3}
		if !p.takes(rest) || !p.takes(first) || p.CommitIndex() != 3 || p.LastIndex() != 3 {
			t.Errorf("after the rest and a late copy of the first piece, %d of %d are committed", p.CommitIndex(), p.LastIndex())
		}
	})
}

func TestRaftFollowsBareHeartbeatsAndCommitsNothingForThem(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.takes(raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entriesOfTerm(2, 2)})
		for range 20 {
			time.Sleep(plainTimeout / 2)
			p.takes(raft.AppendEntriesRequest{Term: 2})
		}
		if _, leader := p.LeaderWithID(); leader != "b" || p.CommitIndex() != 0 || len(sentBy[*raft.RequestPreVoteRequest](p)) > 0 {
			t.Errorf("it follows %q, has committed %d, or has stood", leader, p.CommitIndex())
		}
	})
}

func TestRaftLeadsOnAnsweredHeartbeatsButCommitsOnlyAcknowledgedEntries(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		acknowledge := func(entriesToo bool) {
			p.othersAnswer(func(request any) any {
				if q, ok := request.(*raft.AppendEntriesRequest); ok && (entriesToo || heartbeat(q)) {
					return &raft.AppendEntriesResponse{Term: q.Term, LastLog: 1000, Success: true}
				}
				return nil
			})
			time.Sleep(30 * plainTimeout)
		}
		if acknowledge(false); p.State() != raft.Leader || p.CurrentTerm() != 2 || p.CommitIndex() != 0 {
			t.Errorf("it is a %v in term %d, and has committed %d", p.State(), p.CurrentTerm(), p.CommitIndex())
		}
		if acknowledge(true); p.CurrentTerm() != 2 || p.CommitIndex() != 2 {
			t.Errorf("it has not sent the refused entries again: %d are committed in term %d", p.CommitIndex(), p.CurrentTerm())
		}
	})
}

func TestRaftKeepsItsTermWhilePreVotesAreRefused(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		p.othersAnswer(func(request any) any {
			if q, ok := request.(*raft.RequestPreVoteRequest); ok {
				return &raft.RequestPreVoteResponse{Term: q.Term}
			}
			return nil
		})
		time.Sleep(20 * plainTimeout)
		if tries := len(sentBy[*raft.RequestPreVoteRequest](p)); tries < 10 || p.CurrentTerm() != 1 || len(sentBy[*raft.RequestVoteRequest](p)) > 0 {
			t.Errorf("after %d refused pre-votes it is in term %d, or has asked for votes", tries, p.CurrentTerm())
		}
	})
}

func TestRaftStandsNextInTheTermAfterThatOfARefusal(t *testing.T) {
	withPlainRaft(t, func(p *plainRaft) {
		const told = 99
		p.othersAnswer(func(request any) any {
			if q, ok := request.(*raft.RequestVoteRequest); ok {
				return &raft.RequestVoteResponse{Term: max(q.Term, told)}
			}
			return nil
		})
		time.Sleep(20 * plainTimeout)
		var terms []uint64
		for _, q := range sentBy[*raft.RequestVoteRequest](p) {
			terms = append(terms, q.Term)
		}
		if terms = slices.Compact(terms); len(terms) < 3 || !slices.Equal(terms[:3], []uint64{2, told + 1, told + 2}) || p.State() == raft.Leader {
			t.Errorf("it has stood in the terms %v, and is a %v", terms, p.State())
		}
	})
}
