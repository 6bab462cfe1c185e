package judge

import (
	"slices"
	"time"
)

// A Holding is something that a machine holds: an address, a mounted disk, or a running application.
type Holding struct {
	Thing  string
	Node   string
	ByHand bool // the administrator has started it where the cluster does not run it
}

// Held records two consecutive scans of all machines. A scan takes time, so it may see a resource on the node that it
// is leaving and then on the node that gets it. A resource that both scans see on two nodes was on both at once.
//
// A copy that was started by hand is the administrator's overlap, and becomes the cluster's if it is not stopped in
// time. That time runs only while the cluster is able to act, which means that it has all its nodes and no group is
// suspended.
func (j *Judge) Held(at time.Duration, first, second []Holding, able bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	strays := map[Holding]time.Duration{}
	for _, a := range first {
		for _, b := range first {
			if a.Thing != b.Thing || a.Node == b.Node || !slices.Contains(second, a) || !slices.Contains(second, b) {
				continue
			}
			if !a.ByHand && !b.ByHand {
				j.find(HeldOnce, "%s is on %s and on %s", a.Thing, a.Node, b.Node)
			}
			if !a.ByHand || !able {
				continue
			}
			since, known := j.strays[a]
			if !known {
				since = at
			}
			strays[a] = since
			if at > since+Readiness {
				j.find(HeldOnce, "%s was started by hand on %s, and after %v it still runs there and on %s", a.Thing, a.Node, Readiness, b.Node)
			}
		}
	}
	j.strays = strays
}

// Witnessed records an overlap that an application has seen itself, however short it was.
func (j *Judge) Witnessed(what string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.find(HeldOnce, "%s", what)
}
