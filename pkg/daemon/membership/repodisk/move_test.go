package repodisk

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// successors is a fake voter process that records the nodes to which it was handed over.
type successors struct {
	voter.Proc
	names []string
}

func (h *successors) HandOver(node string) { h.names = append(h.names, node) }

// twoNodes returns a cluster with two networks, in which n2 is dead.
func twoNodes() *state.State {
	view := state.New()
	view.Definition = &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}},
		Networks: []cluster.Network{{Name: "net1"}, {Name: "net2"}}, Repositories: []cluster.Repository{{Name: "repo", UUID: "u"}}}
	view.Nodes = map[string]*state.Node{"n2": {Name: "n2", BootID: "b2", Life: "l", Incarnation: 1, Dead: &state.Death{}}}
	return view
}

func TestVoterMovesToRequestingNode(t *testing.T) {
	asks, content := repository.Beat{WantsHost: true}, repository.Beat{Boot: "b3/l"}
	for _, c := range []struct {
		name        string
		down        int32
		beats       []repository.Beat
		age, rested time.Duration
		want        bool
	}{
		{"the host has no network", 2, []repository.Beat{asks}, Rest, askAgain, true},
		{"the host has a network left", 1, []repository.Beat{asks}, Rest, time.Hour, false},
		{"the other is off", 2, nil, Rest, time.Hour, false},
		{"the other has died again", 2, []repository.Beat{asks}, 3 * Rest, time.Hour, false},
		{"the other asks no longer", 2, []repository.Beat{asks, content}, Rest, time.Hour, false},
		{"the voter has just come back", 2, []repository.Beat{asks}, Rest, askAgain - 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := leading(t, twoNodes())
			m.down.Store(c.down)
			for _, b := range c.beats {
				m.sawBeat("n2", b, m.Now().Add(-c.age))
			}
			proc := &successors{}
			run := &voterRun{proc: proc}
			run.report.Store(&voter.Report{State: voter.Running})
			moved := (&mover{Volume: m.Volume, downAt: m.Now().Add(-time.Minute)}).move(run, c.rested)
			if given := len(proc.names) == 1 && proc.names[0] == "n2"; moved != c.want || given != c.want {
				t.Errorf("moved: %v, to %v; want %v", moved, proc.names, c.want)
			}
		})
	}
}

func TestConditionsForRequestingVoter(t *testing.T) {
	for _, c := range []struct {
		name            string
		incarnation     uint64
		up              time.Duration
		unplugged, want bool
	}{
		{"its boot is not in the log", 0, askAfter, false, true},
		{"it has just started", 0, askAfter - 1, false, false},
		{"it takes part", 4, time.Hour, false, false},
		{"it has no network itself", 0, time.Hour, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := leading(t, twoNodes())
			m.Shared.Incarnation, m.unplugged, m.disk.began = c.incarnation, c.unplugged, m.Now().Add(-c.up)
			m.Publish(m.View())
			if b, ok := m.ownBeat(); !ok || b.WantsHost != c.want {
				t.Errorf("the heartbeat is %+v, %v", b, ok)
			}
		})
	}
}

// A daemon without a definition does not know what runs on its node. If its heartbeat counted for the incarnation, the
// leader would wait for it to hand over groups that it knows nothing about.
func TestRequestWithoutDefinitionIsNotSignOfLife(t *testing.T) {
	m := leading(t, state.New())
	m.repo.known.Store(&knownVolume{Version: 1, Volume: &cluster.Repository{Name: "repo", UUID: "u"}})
	m.Publish(m.View())
	if b, ok := m.ownBeat(); ok {
		t.Errorf("a daemon that has just started writes %+v", b)
	}
	m.disk.began = m.Now().Add(-askAfter)
	m.Publish(m.View())
	b, ok := m.ownBeat()
	if !ok || !b.WantsHost || b.Boot != "" {
		t.Fatalf("the heartbeat is %+v, %v", b, ok)
	}
	host := &mover{Volume: leading(t, twoNodes()).Volume}
	host.sawBeat("n2", b, host.Now())
	if _, seen := host.disk.beatOf("n2"); seen || !host.asksForVoter("n2") {
		t.Errorf("seen alive: %v, asks: %v", seen, host.asksForVoter("n2"))
	}
}

func TestVoterLeavesBadLinkForNodeThatIsHeard(t *testing.T) {
	for _, c := range []struct {
		yieldsTo *string
		heard    bool
		want     bool
	}{{new("n2"), true, true}, {new("n2"), false, false}, {nil, true, false}} {
		members := membertest.New(t, "n1", "n2")
		own, proc := members.Member("n1"), &successors{}
		own.Shared.YieldsTo.Store(c.yieldsTo)
		own.Detector(func(d *detector.Detector) { d.Observe("n2", detector.GossipOn("net1"), own.Now()) })
		if !c.heard {
			members.Clock.Skip(moveHeard)
		}
		run := &voterRun{proc: proc}
		run.report.Store(&voter.Report{State: voter.Running})
		if moved := (&mover{Volume: &Volume{Member: own}}).yield(run, askAgain); moved != c.want || (len(proc.names) == 1) != c.want {
			t.Errorf("%+v: moved: %v, to %v", c, moved, proc.names)
		}
	}
}
