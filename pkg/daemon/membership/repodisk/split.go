package repodisk

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// The rules for two nodes that hear each other only on the volume: which should host the vote, and how long the other
// keeps its groups. They affect only availability. Whatever they decide, a group moves only after its holder's release
// or a proof (pkg/daemon/membership/repodisk/doc.go).

const (
	// healTime is added to the tolerance: after a cut of exactly that length the connections need a moment to return.
	healTime = 1500 * time.Millisecond
	// askingTime is how long a node waits for the result of the probes, if the tolerance is shorter.
	askingTime = 2500 * time.Millisecond
	// longPatience is how long a node keeps groups that would be no better off on the other node. It is finite, because
	// a node without the log cannot obey commands.
	longPatience = 2 * time.Minute
)

// A side is the state that one of the two nodes reports in its heartbeat.
type side struct {
	spoke    bool // it knows of the cut, so the rest is up to date
	groups   bool
	networks []repository.Network
	// outvoted means that the other node has had the vote in this cut, and no ruling has taken it away since. Each node
	// knows that only of itself.
	outvoted bool
}

func sideOf(b repository.Beat) side {
	s := side{groups: len(b.Held) > 0 || b.HeldMore > 0, networks: b.Networks}
	s.spoke = b.Apart || s.hasTargets()
	return s
}

func (s side) hasTargets() bool {
	return slices.ContainsFunc(s.networks, func(w repository.Network) bool { return w.Targets != repository.NoTargets })
}

// reachedOf returns those of the networks on which the node reaches the targets.
func (s side) reachedOf(networks []string) (reached []string) {
	for _, w := range s.networks {
		if w.Targets == repository.Reached && slices.Contains(networks, w.Name) {
			reached = append(reached, w.Name)
		}
	}
	return reached
}

// unplugged reports whether the node knows that it has lost all its networks.
func (s side) unplugged() bool {
	return len(s.networks) > 0 && !slices.ContainsFunc(s.networks, func(w repository.Network) bool { return w.Up })
}

// A place is where the vote should be.
type place int

const (
	stays place = iota
	here
	there
)

// A ruling is one node's decision about the cut.
type ruling struct {
	vote place
	// keep is how long after the cut this node keeps its groups while it has no majority.
	keep time.Duration
	why  string // why the vote should move
}

// patience returns how long a node that is cut off waits before it hands its groups over.
func patience(tolerance time.Duration) time.Duration {
	if tolerance == 0 {
		return 0
	}
	return tolerance + healTime
}

// rule decides for the node own. The nodes never send the vote in opposite directions. soft is L_soft.
func rule(own, other side, tolerance, soft time.Duration) ruling {
	usual := patience(tolerance)
	long := usual
	if own.groups {
		long = max(usual, longPatience)
	}
	mine, theirs, counted, asking := score(own, other)
	switch {
	case !other.spoke && (own.hasTargets() || own.unplugged()):
		return ruling{keep: max(usual, askingTime)}
	case !other.spoke:
		return ruling{keep: usual}
	case own.unplugged() && other.unplugged():
		return byGroups(own, other, long, long)
	case own.unplugged(): // the vote moves at once, which harms nothing; the link may be back in a moment
		return ruling{vote: there, keep: usual, why: "this node has lost all its networks"}
	case other.unplugged():
		return ruling{vote: here, keep: long, why: "the other node has lost all its networks"}
	case asking:
		return ruling{keep: max(usual, askingTime)}
	case counted == 0 && own.outvoted && !own.groups && other.groups: // a restart of its daemon has left the vote here
		return ruling{vote: there, keep: usual, why: "the other node has had the vote in this cut, and only it has groups"}
	case counted == 0:
		return ruling{keep: usual}
	case mine > theirs:
		return ruling{vote: here, keep: long, why: "this node reaches the probe targets, and the other one does not"}
	case mine < theirs:
		return ruling{vote: there, keep: usual, why: "the other node reaches the probe targets, and this one does not"}
	case mine == 0: // clients could not reach the groups any better on the other node
		return byGroups(own, other, long, long)
	}
	return byGroups(own, other, long, max(usual, soft))
}

// score counts the networks on which each node reaches the targets. A network counts only if both reached its targets
// before the cut: otherwise a gateway that never answers would make every dead port look like a general outage.
func score(own, other side) (mine, theirs, counted int, asking bool) {
	for _, a := range own.networks {
		i := slices.IndexFunc(other.networks, func(w repository.Network) bool { return w.Name == a.Name })
		if i < 0 || !speaks(a.Targets) || !speaks(other.networks[i].Targets) {
			continue
		}
		b := other.networks[i]
		counted++
		asking = asking || a.Targets == repository.Asking || b.Targets == repository.Asking
		if a.Targets == repository.Reached {
			mine++
		}
		if b.Targets == repository.Reached {
			theirs++
		}
	}
	return mine, theirs, counted, asking
}

// speaks returns false for NoTargets, and for a value from a later version.
func speaks(r repository.Reach) bool {
	return r == repository.Asking || r == repository.Reached || r == repository.Missed
}

// byGroups decides between nodes that are equally well off. This node keeps its groups for the duration alone if only
// it has any, and for the duration otherwise if not.
func byGroups(own, other side, alone, otherwise time.Duration) ruling {
	switch {
	case own.groups && !other.groups:
		return ruling{vote: here, keep: alone, why: "only this node has groups"}
	case other.groups && !own.groups:
		return ruling{vote: there, keep: otherwise, why: "only the other node has groups"}
	}
	return ruling{keep: otherwise}
}
