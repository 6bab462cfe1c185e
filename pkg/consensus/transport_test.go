package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Only a heartbeat that changes nothing may bypass raft's main loop. A heartbeat in a new term must go through it.
func TestA11NewTermHeartbeatGoesThroughMainLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var fast, slow atomic.Int32
		yes := func() bool { return true }
		from := newTransport(c.config("a"), func(uint64) bool { return true }, yes, nil)
		to := newTransport(c.config("b"), func(term uint64) bool { return term == 5 }, yes, nil)
		to.start()
		answer := func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }
		to.SetHeartbeatHandler(func(rpc raft.RPC) { fast.Add(1); answer(rpc) })
		stop := make(chan struct{})
		go func() {
			for {
				select {
				case rpc := <-to.Consumer():
					slow.Add(1)
					answer(rpc)
				case <-stop:
					return
				}
			}
		}()
		beat := func(term uint64) {
			t.Helper()
			req := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{Addr: []byte("a")}, Term: term}
			must(t, from.AppendEntries("b", "b", req, &raft.AppendEntriesResponse{}))
		}
		beat(5)
		if fast.Load() != 1 || slow.Load() != 0 {
			t.Errorf("steady: %d fast, %d slow", fast.Load(), slow.Load())
		}
		beat(6)
		if fast.Load() != 1 || slow.Load() != 1 {
			t.Errorf("new term: %d fast, %d slow", fast.Load(), slow.Load())
		}
		must(t, from.Close())
		must(t, to.Close())
		close(stop)
		time.Sleep(time.Minute)
	})
}

// Raft reads no answer after the first failure, but may go on sending. That sender is the follower's only source of
// entries for the rest of the term.
func TestFailedPipelineReleasesItsSender(t *testing.T) {
	for name, answer := range map[string]*raft.AppendEntriesResponse{"refused": {Term: 5}, "deposed": {Term: 6, Success: true}, "silent": nil} {
		synctest.Test(t, func(t *testing.T) {
			c, yes := newCluster(t), func() bool { return true }
			from := newTransport(c.config("a"), func(uint64) bool { return true }, yes, nil)
			to := newTransport(c.config("b"), func(uint64) bool { return true }, yes, nil)
			to.start()
			stop := make(chan struct{})
			go func() {
				for {
					select {
					case rpc := <-to.Consumer():
						if answer != nil {
							rpc.Respond(answer, nil)
						}
					case <-stop:
						return
					}
				}
			}()
			p, err := from.AppendEntriesPipeline("b", "b")
			must(t, err)
			go func() {
				select {
				case <-p.Consumer():
				case <-stop: // the sender may fail before any answer
				}
			}()
			ended := make(chan error, 1)
			go func() {
				var err error
				for sent := 0; sent < 10 && err == nil; sent++ {
					_, err = p.AppendEntries(&raft.AppendEntriesRequest{Term: 5, PrevLogEntry: 1}, &raft.AppendEntriesResponse{})
				}
				ended <- err
			}()
			select {
			case err := <-ended:
				if err == nil {
					t.Errorf("%s: the pipeline takes entries after a failure", name)
				}
			case <-time.After(time.Minute):
				t.Errorf("%s: the sender is stuck", name)
			}
			must(t, p.Close())
			must(t, from.Close())
			must(t, to.Close())
			close(stop)
			time.Sleep(time.Minute)
		})
	}
}
