package recovery

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// emptyLog is a Log without entries.
type emptyLog struct{ entries }

func (emptyLog) Identity() *consensus.Identity { return nil }
func (emptyLog) Booted() bool                  { return false }
func (emptyLog) EndAtOpen() uint64             { return 0 }

// sinkingLog is a voter that answers with the length of its log.
type sinkingLog struct{ length atomic.Uint64 }

func (s *sinkingLog) end() logEnd {
	return logEnd{Term: 1, Index: s.length.Load(), Votes: true}
}

func (s *sinkingLog) Call(context.Context, string, string, []byte) ([]byte, error) {
	end := s.end()
	return json.Marshal(rememberReply{Log: &end})
}

// A restored member waits for a longer log without a limit. If that is restored too, nobody could ever be elected.
func TestNobodyWaitsForALogThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := &sinkingLog{}
		other.length.Store(9)
		params := func() lease.Params { return lease.Params{RaftHeartbeat: time.Second, RaftElection: time.Second} }
		rec := &Recovery{Member: member.New(member.Config{Params: params}), needs: Needs{Links: other}, opened: make(chan struct{})}
		defer rec.Close(nil)
		var log Log = emptyLog{}
		rec.log.Store(&log)
		close(rec.opened)
		rec.memory.ahead, rec.memory.proven = map[string]lead{}, true
		rec.follow("n2", other.end())
		for _, length := range []uint64{9, 4, 0} {
			other.length.Store(length)
			time.Sleep(time.Minute)
			if got := rec.Ahead(); got.Index != length {
				t.Errorf("the other log has %d entries, but this member waits for %d", length, got.Index)
			}
		}
	})
}

// An idle log grows so slowly that a store from minutes ago lacks only a few entries.
func TestStoreThatLacksAnOldEntryIsRestored(t *testing.T) {
	for aged, want := range map[uint64]bool{100: false, 101: true} {
		rec := &Recovery{Member: member.New(member.Config{Logger: slog.New(slog.DiscardHandler)}), endAtStart: 100}
		rec.compareLength("n2", logEnd{Term: 1, Index: 102, Present: true, Aged: aged})
		if rec.Restored() != want {
			t.Errorf("the store ends at 100, and entry %d is old: restored is %v", aged, !want)
		}
		rec.Close(nil)
	}
}
