package update

import (
	"slices"
	"time"
)

// A Group is the leader's view of a resource group.
type Group struct {
	Name       string
	Nodes      []string // where it may run
	On         []string // where it is ONLINE
	Concurrent bool
	Offline    bool // an operator wants it offline
	Exempt     bool // it is suspended or unmanaged
	Placed     bool // it has a priority override, or a group of its same-node set has one

	Failure    Incident          // it is in ERROR, or an application has failed and is not restarted
	Restarting Incident          // an application has failed, and its node is restarting it
	Last       Incident          // the newest failure of an application in the history
	Marks      map[string]string // nodes on which it has failed since they joined, with the cause
}

// An Incident is a failure of a group on a node. The zero value means none.
type Incident struct {
	Node, Why string
	Event     uint64 // its number in the history, where that is known
}

// A Finding says why the applications of a group were not found healthy when their node was asked.
type Finding struct {
	Node string `json:"node"`
	Why  string `json:"why"`
	Is   Health `json:"is"`
}

// Health says how certain a finding is.
type Health string

// The kinds of findings.
const (
	Unknown  Health = "unknown"   // could not be determined
	NotYet   Health = "not-yet"   // the application may still be starting; if not, its monitors will report it
	NotAlive Health = "not-alive" // the application does not run, and no monitor will report it
)

// Bounds on how long a group must stay healthy after it has moved. Within them, the run's soak time applies. The upper
// bound exists because the node that the group left cannot take over in the meantime.
const (
	minProbation = 10 * time.Second
	maxProbation = 5 * time.Minute
)

func (r *Run) probation() time.Duration { return min(max(r.Soak, minProbation), maxProbation) }

// remember records which groups run before the node leaves, and which of those run on it.
func (p *Part) remember(s *Seen) {
	for i := range s.Groups {
		g := &s.Groups[i]
		if len(g.On) > 0 && !slices.Contains(p.Ran, g.Name) {
			p.Ran = append(p.Ran, g.Name)
		}
		if slices.Contains(g.On, p.Node) && !p.left(g) {
			p.Left = append(p.Left, g.Name)
		}
	}
	p.Event, p.Well = s.Event, time.Time{}
}

func (p *Part) left(g *Group) bool { return slices.Contains(p.Left, g.Name) }

// watched lists the groups that must be healthy before the update continues: those that run, or ran before the node
// left.
func (p *Part) watched(s *Seen) []*Group {
	var out []*Group
	for i := range s.Groups {
		g := &s.Groups[i]
		if !g.Offline && (p.left(g) || !g.Exempt && (len(g.On) > 0 || slices.Contains(p.Ran, g.Name))) {
			out = append(out, g)
		}
	}
	return out
}

// missing returns a watched group that is not ONLINE on any node, or "" if there is none.
func (p *Part) missing(s *Seen) string {
	for _, g := range p.watched(s) {
		if len(g.On) == 0 {
			return "group " + g.Name + " is not online on any node"
		}
	}
	return ""
}

// restarted names a watched group whose application has failed since the part's last check, or returns "". It records
// the groups that have failed on updated nodes.
func (r *Run) restarted(p *Part, s *Seen) (why string) {
	for _, g := range p.watched(s) {
		if g.Last.Event <= p.Event {
			continue
		}
		why = "an application of group " + g.Name + " failed on node " + g.Last.Node
		if r.updated(g.Last.Node) && !slices.Contains(p.Restarted, g.Name) {
			p.Restarted = append(p.Restarted, g.Name)
		}
	}
	return why
}

// updated reports whether the program has succeeded on the node.
func (r *Run) updated(node string) bool {
	return slices.ContainsFunc(r.Parts, func(p Part) bool {
		return p.Node == node && p.Step != Waiting && p.Step != Leaving && p.Step != Running
	})
}

// A fault is a failure of a group that the update may have caused. It ends the update.
type fault struct {
	group *Group
	Incident
	over bool // the cluster has dealt with it, so it is no reason to move the group
}

// answersFor reports whether a failure of the group on that node counts against the update.
func (r *Run) answersFor(p *Part, g *Group, node string) bool {
	return node != "" && (r.updated(node) || p.Step == Leaving && p.left(g))
}

// faultOf finds a failure of the group that counts against the update. A group that has just moved must not fail even
// once. Later on, its first restart only delays the update.
func (r *Run) faultOf(p *Part, g *Group) *fault {
	switch {
	case r.answersFor(p, g, g.Failure.Node):
		return &fault{group: g, Incident: g.Failure}
	case g.Last.Event <= p.Event:
	case p.Step == Leaving && p.left(g) && g.Last.Node != p.Node,
		r.updated(g.Last.Node) && slices.Contains(p.Restarted, g.Name):
		return &fault{group: g, Incident: g.Last, over: !slices.Contains(g.On, g.Last.Node)}
	}
	for _, node := range g.Nodes {
		if why, failed := g.Marks[node]; failed && r.updated(node) {
			return &fault{group: g, Node: node, Why: why, over: true}
		}
	}
	return nil
}

func (r *Run) firstFault(p *Part, s *Seen) *fault {
	for _, g := range p.watched(s) {
		if f := r.faultOf(p, g); f != nil {
			return f
		}
	}
	return nil
}

// blame describes the fault, and notes the node if its update may be the cause.
func (r *Run) blame(p *Part, f *fault) string {
	where := "node " + f.Node
	if r.updated(f.Node) {
		p.Suspect, p.Victim, where = f.Node, f.group.Name, "the updated node "+f.Node
	}
	return "group " + f.group.Name + " failed on " + where + ": " + f.Why
}

// Marked lists the groups that have failed on an updated node. The update cannot continue until they are cleared.
func (r *Run) Marked(s *Seen) []string {
	var out []string
	for i := range s.Groups {
		g := &s.Groups[i]
		marked := func(node string) bool { _, failed := g.Marks[node]; return failed && r.updated(node) }
		if !g.Exempt && (slices.ContainsFunc(g.Nodes, marked) || r.updated(g.Failure.Node)) {
			out = append(out, g.Name)
		}
	}
	return out
}

// proveOrRetreat checks the applications of all watched groups, waits out the probation, and checks them again. Until
// both checks have passed, it returns the next order.
func (r *Run) proveOrRetreat(p *Part, s *Seen, probation time.Duration, now time.Time) (proven bool, next Order) {
	watched := p.watched(s)
	if len(watched) == 0 {
		return true, Nothing
	}
	if now.Before(p.Well) { // the clock was set back
		p.Well = now
	}
	if end := p.Well.Add(probation); now.Before(end) {
		p.Trouble = time.Time{}
		r.Waits = "the groups must stay healthy until " + end.UTC().Format("15:04:05") + " UTC"
		return false, Nothing
	}
	if !s.Checked {
		r.Waits = "the applications are checked"
		return false, Check
	}
	why, limit := "", calmLimit
	for _, g := range watched {
		x, found := s.Findings[g.Name]
		if !found {
			continue
		}
		relapsed := x.Is == NotYet && !p.Well.IsZero()
		if (x.Is == NotAlive || relapsed) && r.answersFor(p, g, x.Node) {
			r.retreatFrom(p, &fault{group: g, Node: x.Node, Why: x.Why}, s, now)
			return false, Nothing
		}
		why = "group " + g.Name + " is not known to be healthy on node " + x.Node + ": " + x.Why
		if x.Is == NotYet && r.answersFor(p, g, x.Node) {
			limit = leaveLimit // a monitor may allow that much for a start
		}
	}
	switch {
	case why != "":
		if r.trouble(p, why, limit, now) {
			return false, Nothing
		}
		return false, Check
	case p.Well.IsZero() && probation > 0:
		p.Well, p.Trouble = now, time.Time{}
		return false, Nothing
	}
	return true, Nothing
}
