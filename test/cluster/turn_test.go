package cluster

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func turnOf(node, owner string, mayStop ...string) api.Request {
	return api.Request{Op: api.OpStartTurn, Node: node, Groups: mayStop, Turn: api.TurnClaim{Owner: owner}}
}

// refusesWith makes a request that must be refused with these words.
func (r *rig) refusesWith(words string, q api.Request) {
	r.t.Helper()
	if reply, err := r.try(q); err != nil || !strings.Contains(reply.Refused, words) {
		r.t.Errorf("%s should be refused with %q: %+v, %v", q.Record(), words, reply, err)
	}
}

func TestOneOfManyGetsTheTurn(t *testing.T) {
	inBubble(t, options{seed: 3401, nodes: 2, witnesses: 1, groups: []string{"g1 n1 n2"}}, func(r *rig) {
		check := r.untouched()
		for range 20 {
			var mu sync.Mutex
			var granted []string
			var all sync.WaitGroup
			for i, node := range []string{"n1", "n2", "n3", "n1"} {
				owner := "job " + strconv.Itoa(i)
				all.Go(func() {
					if reply, err := r.try(turnOf(node, owner)); err == nil && reply.Refused == "" {
						mu.Lock()
						defer mu.Unlock()
						granted = append(granted, owner)
					}
				})
			}
			all.Wait()
			if turn := r.leaderStatus().Cluster.Turn; turn == nil || !slices.Equal(granted, []string{turn.Owner}) {
				t.Fatalf("the turn is %+v, and was granted to %v", turn, granted)
			}
			r.do(api.Request{Op: api.OpStopTurn})
		}
		check("the turns")
	})
}

func TestTurnOutlastsItsNodeAndTheLeader(t *testing.T) {
	for name, o := range map[string]options{"three nodes": {seed: 3402}, "two nodes and a disk": {seed: 3403, nodes: 2}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				node := r.leader()
				other := r.others(node)[0]
				r.do(turnOf(node, "first"))
				r.do(api.Request{Op: api.OpStop, Nodes: []string{node}, Manage: api.ManageMove})
				r.settle(time.Minute)
				r.machines[node].crash()
				time.Sleep(time.Minute)
				r.machines[node].boot()
				r.recover(2 * time.Minute)

				forced := turnOf(other, "second")
				forced.Force = true
				r.refusesWith("first has the turn for the maintenance of "+node, forced)
				r.refusesWith("clmgr stop turn "+node, turnOf(node, "second"))
				r.refusesWith("first has the turn", api.Request{Op: api.OpUpdate, Update: &api.NewUpdate{Command: "/bin/true"}})
				if reply := r.do(api.Request{Op: api.OpStopTurn, Turn: api.TurnClaim{Owner: "second"}}); !reply.Already {
					t.Errorf("another owner has ended the turn: %+v", reply)
				}
				if reply := r.do(turnOf(node, "first")); !reply.Already {
					t.Errorf("its owner asks again: %+v", reply)
				}
				r.do(api.Request{Op: api.OpStopTurn, Node: node})
				r.do(turnOf(other, "second"))
			})
		})
	}
}

func TestTurnIsRefusedUnlessTheClusterSurvivesIt(t *testing.T) {
	inBubble(t, options{seed: 3404, nodes: 2, witnesses: 1, groups: []string{"g1 n1 n2", "g2 n1"}}, func(r *rig) {
		end := api.Request{Op: api.OpStopTurn}
		r.refusesWith("no other node would run g2. If that outage is wanted, add MAY_STOP=g2", turnOf("n1", "job"))
		r.do(turnOf("n1", "job", "g2"))
		r.do(end)

		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n2"}, Manage: api.ManageMove})
		r.settle(time.Minute)
		r.refusesWith("n2 is OFFLINE", turnOf("n1", "job", "g2"))
		r.refusesWith("n2 is OFFLINE", turnOf("n3", "job"))
		r.do(turnOf("n2", "job")) // a patch that broke off goes on
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n2"}})
		r.do(end)
		r.settle(time.Minute)

		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: api.ManageUnmanage})
		r.refusesWith("no other node would run g1,g2", turnOf("n1", "job"))
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1"}})
		r.settle(time.Minute)

		r.machines["n3"].crash()
		r.await(time.Minute, "the witness is missed", func() bool { return r.leaderStatus().Cluster.Quorum.Alive == 2 })
		r.refusesWith("1 of 3 votes would be left", turnOf("n2", "job"))
		r.do(turnOf("n3", "job"))
		r.machines["n3"].boot()
		r.recover(2 * time.Minute)
	})
}

func TestStatusShowsTheTurnBesideWarnings(t *testing.T) {
	inClusterOfAgents(t, "", func(r *rig) {
		r.run("start turn n3 OWNER=job1", "offline node n3", "suspend resource_group g1")
		got := strings.Join(strings.Fields(r.typeLine("status").out), " ")
		if !strings.Contains(got, "WARNING") || !strings.Contains(got, "job1 has had the turn for the maintenance of n3") || strings.Contains(got, "online node") {
			t.Error(got)
		}
	})
}
