package diskspace

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestFreeSpaceLevels(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct {
		name string
		r    Room
		want Level
	}{
		{"plenty", Room{Free: 10 * gib, size: 100 * gib, inodes: -1}, Enough},
		{"a small disk is not low", Room{Free: 50 * mib, size: 100 * mib, inodes: 5000}, Enough},
		{"low", Room{Free: 60 * mib, size: 100 * gib, inodes: -1}, Low},
		{"low, with a reserve that is whole", Room{Free: 30 * mib, size: 100 * gib, inodes: -1, reserved: Reserve}, Low},
		{"the reserve is used", Room{Free: 30 * mib, size: 100 * gib, inodes: -1, reserved: Reserve / 2, used: true}, Full},
		{"the reserve was used, and there is room", Room{Free: 10 * gib, size: 100 * gib, inodes: -1, used: true}, Enough},
		{"full", Room{Free: 0, size: 100 * gib, inodes: -1, reserved: Reserve}, Full},
		{"full of small files", Room{Free: 10 * gib, size: 100 * gib, inodes: 3}, Full},
	} {
		if got := c.r.Level(); got != c.want {
			t.Errorf("%s: %d, wanted %d", c.name, got, c.want)
		}
	}
}

// A disk that repeatedly fills and empties does not move groups each time.
func TestFreeSpaceMustLastBeforeItCounts(t *testing.T) {
	var w watch
	at := func(s int) lease.Instant { return lease.Instant(time.Duration(s) * time.Second) }
	if !w.updateLevel(at(1), Full) || w.is != Full {
		t.Error("a full disk does not count at once")
	}
	changes := 0
	for s := 2; s < 200; s++ {
		found := Enough
		if s%20 == 0 {
			found = Full
		}
		if w.updateLevel(at(s), found) {
			changes++
		}
	}
	if changes != 0 || w.is != Full {
		t.Errorf("%d changes, level %d", changes, w.is)
	}
	for s := 200; s < 240; s++ {
		w.updateLevel(at(s), Enough)
	}
	if w.is != Enough {
		t.Error("room that lasts does not count")
	}
}

// Every node shows the history's warnings about other nodes' disks, until there is space again or the node is gone.
func TestDiskSpaceWarnings(t *testing.T) {
	k := New(membertest.New(t, "n1").Member("n1"), Needs{})
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}}
	var view *state.State
	do := func(c state.Command) {
		t.Helper()
		var r state.Result
		if view, r = state.Apply(view, state.Entry{Index: viewIndex(view) + 1, Command: &c}); r.Refused != "" {
			t.Fatal(r.Refused)
		}
	}
	do(state.Command{Create: &state.Create{ClusterID: "x", Definition: d}})
	do(state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "b"}})
	note := func(event, node string) {
		do(state.Command{Note: &state.Note{Event: event, Node: node, Sentence: node + ": " + event}})
	}
	check := func(want ...string) {
		t.Helper()
		if got := k.Warnings(view); !slices.Equal(got, want) {
			t.Errorf("%q, wanted %q", got, want)
		}
	}
	check()
	note(eventDiskLow, "n2")
	note(eventDiskFull, "n3") // n3 is not running
	check("n2: state_disk_low")
	note(eventDiskFull, "n2")
	own := "mine"
	k.warning.Store(&own)
	check("mine", "n2: state_disk_full")
	k.warning.Store(nil)
	note(eventDiskRestored, "n2")
	check()
}

func viewIndex(v *state.State) uint64 {
	if v == nil {
		return 0
	}
	return v.Index
}

func TestWitnessWithFullDiskSpeaksOfItsVote(t *testing.T) {
	for _, witness := range []bool{false, true} {
		k := New(membertest.New(t, "n1").Member("n1"), Needs{Witness: witness})
		for _, level := range []Level{Low, Full} {
			text := k.show(level, Room{size: 1 << 30, inodes: -1}, "/state").Sentence
			if strings.Contains(text, "its groups") == witness || strings.Contains(text, "vote") != witness {
				t.Errorf("witness %v: %q", witness, text)
			}
		}
	}
}
