package repodisk

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// node returns a side that knows of the cut, with one network for each word.
func node(groups bool, words ...repository.Reach) side {
	s := side{spoke: true, groups: groups}
	for i, w := range words {
		s.networks = append(s.networks, repository.Network{Name: string(rune('a' + i)), Up: true, Targets: w})
	}
	return s
}

func unplugged(s side) side {
	for i := range s.networks {
		s.networks[i].Up = false
	}
	return s
}

const (
	none, asking, reached, missed = repository.NoTargets, repository.Asking, repository.Reached, repository.Missed
	holder, standby               = true, false
)

func TestVoteHostAndHandoverTiming(t *testing.T) {
	const tolerance, soft = 5 * time.Second, 33 * time.Second
	const usual = tolerance + healTime
	for _, c := range []struct {
		name       string
		own, other side
		vote       place
		keep       time.Duration
	}{
		{"the standby's port is dead", node(holder, reached), node(standby, missed), here, longPatience},
		{"the holder's port is dead", node(holder, missed), node(standby, reached), there, usual},
		{"both have groups, and this port is dead", node(holder, missed), node(holder, reached), there, usual},
		{"all is silent", node(holder, missed), node(standby, missed), here, longPatience},
		{"all is silent, seen by the standby", node(standby, missed), node(holder, missed), there, usual},
		{"all is silent, and both have groups", node(holder, missed), node(holder, missed), stays, longPatience},
		{"only the way between them is cut", node(holder, reached), node(standby, reached), here, longPatience},
		{"the same, and both have groups", node(holder, reached), node(holder, reached), stays, soft},
		{"no target", node(holder, none), node(standby, none), stays, usual},
		{"a gateway that answered only the other node", node(holder, none), node(standby, missed), stays, usual},
		{"a gateway that answered only this node", node(holder, missed), node(standby, none), stays, usual},
		{"a word of a later version", node(holder, missed), node(standby, "other"), stays, usual},
		{"the probes are under way", node(holder, asking), node(standby, reached), stays, usual},
		{"the other node says nothing", node(holder, reached), side{}, stays, usual},
		{"more networks win", node(holder, reached, missed), node(standby, reached, reached), there, usual},
		{"a network without targets does not count", node(holder, missed, none), node(standby, reached, none), there, usual},
		{"a pulled cable", unplugged(node(holder, none)), node(standby, none), there, usual},
		{"the other's pulled cable", node(holder, none), unplugged(node(standby, none)), here, longPatience},
		{"a switch that boots", unplugged(node(holder, none)), unplugged(node(standby, none)), here, longPatience},
		{"the same, before the other node has said so", unplugged(node(holder, none)), side{}, stays, usual},
	} {
		if r := rule(c.own, c.other, tolerance, soft); r.vote != c.vote || r.keep != c.keep {
			t.Errorf("%s: vote %d and groups kept for %v, want %d and %v", c.name, r.vote, r.keep, c.vote, c.keep)
		}
	}
}

// A gateway that answers neither node must not look like a general outage.
func TestUnansweredTargetsCountOnlyWhereTheOtherNodeReachesThem(t *testing.T) {
	got := node(standby, none, asking, missed, reached, reached).reachedOf([]string{"a", "b", "c", "d"})
	if len(got) != 1 || got[0] != "d" {
		t.Errorf("got %v, want only d", got)
	}
}

func TestZeroToleranceWaitsOnlyForProbes(t *testing.T) {
	for _, c := range []struct {
		own, other side
		keep       time.Duration
	}{
		{node(holder, none), node(standby, none), 0},
		{node(holder, none), side{}, 0},
		{node(holder, missed), node(standby, reached), 0},
		{node(holder, reached), node(standby, asking), askingTime},
		{node(holder, reached), side{}, askingTime},
	} {
		if r := rule(c.own, c.other, 0, time.Second); r.keep != c.keep {
			t.Errorf("%+v beside %+v: groups kept for %v, want %v", c.own, c.other, r.keep, c.keep)
		}
	}
}

// If the nodes disagreed, they would hand the vote back and forth.
func TestBothNodesAgreeOnVoteHost(t *testing.T) {
	var sides []side
	words := []repository.Reach{none, asking, reached, missed}
	for _, a := range words {
		for _, b := range words {
			for _, groups := range []bool{holder, standby} {
				sides = append(sides, node(groups, a, b), unplugged(node(groups, a, b)))
			}
		}
	}
	opposite := map[place]place{stays: stays, here: there, there: here}
	for _, a := range sides {
		for _, b := range sides {
			if x, y := rule(a, b, time.Second, time.Second), rule(b, a, time.Second, time.Second); y.vote != opposite[x.vote] {
				t.Fatalf("%+v rules %d, but %+v rules %d", a, x.vote, b, y.vote)
			}
		}
	}
}
