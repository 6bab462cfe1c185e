package update

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A Node is the leader's view of a node.
type Node struct {
	Up     bool   // cluster services run
	Off    bool   // it is a member, cluster services are stopped, and it has no group
	State  string // in one word
	Groups int    // number of groups that it holds
	Stays  string // why one of its groups cannot run on another node
	Unfit  string // which condition of a group does not pass on it
	Stale  string // why its newest backup is not good enough
	Bare   bool   // no backup covers it
	Data   Data
}

// A Program is the status of the update program, as reported by its node.
type Program struct {
	Answers bool   // the node answers
	Boot    string // the node's current boot
	Try     int    // the attempt that the following fields describe
	State   ProgramState
	Exit    int
	Said    string // its last line of output, or why its result is unknown
	Reached Reached
}

// A ProgramState is the progress of a program.
type ProgramState string

// The states of a program. Empty means that it has not started.
const (
	ProgramRuns  ProgramState = "runs"
	ProgramEnded ProgramState = "ended"
	ProgramLost  ProgramState = "lost" // it has ended with an unknown result
)

// Seen is the cluster as the leader sees it.
type Seen struct {
	Leader string
	Nodes  map[string]Node
	// Trouble says why the cluster as a whole is unhealthy. Risk says why it would not survive the loss of a node.
	Trouble, Risk string
	Busy          bool // something is planned or being done
	Program       Program
	// Faults are the errors that the last verification found. Verified means that one ran for this step.
	Faults   []string
	Verified bool

	Groups []Group
	Event  uint64 // the newest event in the history
	// Findings are the unhealthy groups, by name. Checked means that the nodes were queried since the last decision.
	Findings map[string]Finding
	Checked  bool
}

func (s *Seen) group(name string) *Group {
	if i := slices.IndexFunc(s.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &s.Groups[i]
	}
	return nil
}

// An Order is the next action to take.
type Order string

// The orders. Each may be repeated.
const (
	Nothing  Order = ""
	StopNode Order = "stop" // stop cluster services and move the groups
	Begin    Order = "begin"
	Reboot   Order = "reboot"
	Start    Order = "start" // start cluster services
	Verify   Order = "verify"
	Check    Order = "check"     // check the applications of all groups
	MoveBack Order = "move back" // make the moves that are due
)

// RebootNeeded is the exit status of a program that needs a reboot.
const RebootNeeded = 100

// How long a step may take before the update fails.
const (
	calmLimit   = 10 * time.Minute // until the cluster is whole, or a node answers again
	leaveLimit  = time.Hour
	bootLimit   = 30 * time.Minute
	joinLimit   = 15 * time.Minute
	verifyLimit = 3 * time.Minute
	restLimit   = time.Hour // until the cluster stays quiet, on top of the required quiet time
)

// Advance decides what happens next.
func (r *Run) Advance(s Seen, now time.Time) Order {
	r.Waits = ""
	if r.Ended() {
		return Nothing
	}
	p := r.Current()
	if p == nil {
		p = r.choose(s)
	}
	if !r.Looked {
		if !s.Verified {
			if r.trouble(p, "the cluster is verified", joinLimit, now) {
				p.Untouched = true
				return Nothing
			}
			return Verify
		}
		r.Looked, r.Known, p.Trouble = true, s.Faults, time.Time{}
	}
	n, known := s.Nodes[p.Node]
	if !known {
		p.fail("node " + p.Node + " does not belong to the cluster any more")
		return Nothing
	}
	if p.Retreat != "" {
		order := r.goBack(p, n, &s, now)
		if p.Failed == "" {
			r.Waits = "the update stops, because " + p.Retreat + "; " + r.Waits
		}
		return order
	}
	switch p.Step {
	case Waiting, Leaving:
		return r.leave(p, n, &s, now)
	case Running:
		return r.run(p, n, s, now)
	case Rebooting:
		return r.reboot(p, n, s, now)
	case Joining:
		return r.join(p, n, now)
	case Verifying:
		return r.verify(p, s, now)
	case Soaking:
		return r.soak(p, &s, now)
	}
	return Nothing
}

// choose picks the next node: the one with the fewest groups, leaving the leader for last.
func (r *Run) choose(s Seen) *Part {
	var best *Part
	for i := range r.Parts {
		p := &r.Parts[i]
		if p.Step == Waiting && (best == nil || before(p.Node, best.Node, s)) {
			best = p
		}
	}
	return best
}

func before(a, b string, s Seen) bool {
	if (a == s.Leader) != (b == s.Leader) {
		return b == s.Leader
	}
	return s.Nodes[a].Groups < s.Nodes[b].Groups
}

// Order lists the nodes in the order in which they would be updated now.
func (r *Run) Order(s Seen) []string {
	out := make([]string, 0, len(r.Parts))
	for i := range r.Parts {
		if r.Parts[i].Step != Done {
			out = append(out, r.Parts[i].Node)
		}
	}
	slices.SortStableFunc(out, func(a, b string) int {
		switch {
		case before(a, b, s):
			return -1
		case before(b, a, s):
			return 1
		}
		return 0
	})
	return out
}

// Whole returns why the cluster is not whole, ignoring one node, or "" if it is.
func (s *Seen) Whole(nodes []Part, but string) string {
	for i := range nodes {
		if name := nodes[i].Node; name != but && !s.Nodes[name].Up {
			return "node " + name + " is " + s.Nodes[name].State
		}
	}
	if s.Trouble != "" {
		return s.Trouble
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		if x := cmp.Or(g.Failure, g.Restarting); x.Node != "" && !g.Exempt {
			return "group " + g.Name + " is not healthy on node " + x.Node + ": " + x.Why
		}
	}
	for i := range nodes {
		if name := nodes[i].Node; name != but && s.Nodes[name].Unfit != "" {
			return s.Nodes[name].Unfit
		}
	}
	if why := s.unprotected(nodes, but); why != "" {
		return why
	}
	switch {
	case but == "" && s.Risk != "":
		return s.Risk
	case but == "" && s.Busy:
		return "the cluster is not stable"
	}
	return ""
}

// Refuses returns a reason why the node must not be touched that waiting will not resolve.
func (n *Node) Refuses() string {
	return cmp.Or(n.Data.Sole, n.Stays, n.Stale)
}

func (r *Run) leave(p *Part, n Node, s *Seen, now time.Time) Order {
	var order Order
	switch {
	case n.Up:
		order = r.stop(p, n, s, now)
		p.Untouched = p.Failed != "" && p.Step == Waiting
	case p.Step == Waiting: // it was not stopped for this update
		p.Untouched = r.trouble(p, "node "+p.Node+" is "+n.State, calmLimit, now)
	default:
		if order = r.handOver(p, n, s, now); p.Failed != "" && n.Off {
			p.retreat(p.Failed, now)
		}
	}
	return order
}

// stop stops the node's cluster services, once the cluster can do without them.
func (r *Run) stop(p *Part, n Node, s *Seen, now time.Time) Order {
	if f := r.firstFault(p, s); f != nil {
		r.retreatFrom(p, f, s, now)
		return Nothing
	}
	if why := s.Whole(r.Parts, ""); why != "" {
		r.trouble(p, why, s.patience(), now)
		return Nothing
	}
	if why := n.Refuses(); why != "" {
		p.fail(why)
		return Nothing
	}
	if proven, next := r.proveOrRetreat(p, s, 0, now); !proven {
		return next
	}
	if p.Step == Waiting {
		p.to(Leaving, now)
		p.Begun = now
		if n.Bare {
			p.Warning = "no backup covers node " + p.Node
		}
	}
	p.remember(s)
	return StopNode
}

// handOver starts the program once the node is stopped and all groups have proven healthy on the other nodes.
func (r *Run) handOver(p *Part, n Node, s *Seen, now time.Time) Order {
	if f := r.firstFault(p, s); f != nil {
		r.retreatFrom(p, f, s, now)
		return Nothing
	}
	missing, broken := p.missing(s), s.Whole(r.Parts, p.Node)
	switch {
	case !n.Off:
		r.late(p, "the groups of node "+p.Node+" move away, and its cluster services stop", leaveLimit, now)
	case missing != "" && (broken != "" || !s.Busy): // nothing suggests that it will start
		if r.Waits = missing; p.lasts(minProbation, now) {
			p.fail(missing + " without node " + p.Node + because(broken))
		}
	case broken != "":
		r.trouble(p, broken, calmLimit, now)
	case s.Busy:
		r.late(p, "the groups start on other nodes", leaveLimit, now)
	default:
		return r.begin(p, s, now)
	}
	p.Well = time.Time{}
	return Nothing
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return " (" + why + ")"
}

func (r *Run) begin(p *Part, s *Seen, now time.Time) Order {
	var probation time.Duration
	if len(p.Left) > 0 {
		probation = r.probation()
	}
	if proven, next := r.proveOrRetreat(p, s, probation, now); !proven {
		return next
	}
	if p.Try == 0 || p.Over {
		p.Try++
		p.Over = false
	}
	p.to(Running, now)
	return Begin
}

func (r *Run) run(p *Part, n Node, s Seen, now time.Time) Order {
	g := s.Program
	if g.Answers && g.Try == p.Try {
		p.Reached = g.Reached
	}
	switch {
	case !g.Answers || g.Try != p.Try:
		r.trouble(p, "node "+p.Node+" does not answer", bootLimit, now)
	case g.State == "":
		if !n.Off || s.Whole(r.Parts, p.Node) != "" || p.missing(&s) != "" { // changed since the decision
			p.to(Leaving, now)
			return Nothing
		}
		return Begin
	case g.State == ProgramRuns:
		p.Trouble = time.Time{}
		r.Waits = "the " + r.work() + " runs on node " + p.Node
	case g.State == ProgramEnded && g.Exit == 0:
		p.Over = true
		p.to(Joining, now)
		return Start
	case g.State == ProgramEnded && g.Exit == RebootNeeded:
		p.Over, p.Boot = true, g.Boot
		p.to(Rebooting, now)
	default:
		p.Over = true
		why := "the " + r.work() + " failed on node " + p.Node
		if g.State == ProgramEnded && r.Source == "" {
			why += fmt.Sprintf(" with exit status %d", g.Exit)
		}
		if g.Said != "" {
			why += ": " + g.Said
		}
		p.fail(why)
	}
	return Nothing
}

func (r *Run) reboot(p *Part, n Node, s Seen, now time.Time) Order {
	switch {
	case s.Program.Answers && s.Program.Boot != p.Boot:
		p.to(Joining, now)
		return Start
	case !s.Program.Answers:
		r.late(p, "node "+p.Node+" reboots", bootLimit, now)
		return Nothing
	}
	if why := cmp.Or(s.Whole(r.Parts, p.Node), p.missing(&s)); why != "" {
		r.trouble(p, why, calmLimit, now)
		return Nothing
	}
	if r.late(p, "node "+p.Node+" is to reboot", bootLimit, now) {
		return Nothing
	}
	if !n.Off { // somebody has started its cluster services
		return StopNode
	}
	return Reboot
}

func (r *Run) join(p *Part, n Node, now time.Time) Order {
	if n.Up {
		p.to(Verifying, now)
		return Verify
	}
	if !r.late(p, "cluster services start on node "+p.Node+", which is "+n.State, joinLimit, now) && n.Off {
		return Start
	}
	return Nothing
}

func (r *Run) verify(p *Part, s Seen, now time.Time) Order {
	if !s.Verified {
		r.late(p, "the cluster is verified", joinLimit, now)
		return Verify
	}
	for _, f := range s.Faults {
		if !slices.Contains(r.Known, f) {
			if r.late(p, "the verification finds a new error: "+f, verifyLimit, now) {
				return Nothing
			}
			return Verify
		}
	}
	p.to(Soaking, now)
	p.Joined, p.Event = now, s.Event
	return Nothing
}

func (r *Run) soak(p *Part, s *Seen, now time.Time) Order {
	if f := r.firstFault(p, s); f != nil {
		r.retreatFrom(p, f, s, now)
		return Nothing
	}
	if why := cmp.Or(s.Whole(r.Parts, ""), p.missing(s), r.restarted(p, s)); why != "" {
		p.Since, p.Well, p.Event = now, time.Time{}, s.Event // start over
		if !r.trouble(p, why, s.patience(), now) {
			r.expired(p, "the cluster does not stay quiet ("+why+")", p.Joined, r.Soak+restLimit, now)
		}
		return Nothing
	}
	if now.Before(p.Since) { // the clock was set back
		p.Since = now
	}
	if end := p.Since.Add(r.Soak); now.Before(end) {
		p.Trouble = time.Time{}
		r.Waits = "the cluster must stay quiet until " + end.UTC().Format("15:04:05") + " UTC"
		return Nothing
	}
	var probation time.Duration
	if s.Nodes[p.Node].Groups > 0 { // they have fallen back, or run on all nodes
		probation = minProbation
	}
	if proven, next := r.proveOrRetreat(p, s, probation, now); !proven {
		return next
	}
	p.to(Done, now)
	p.Ended, p.Ran, p.Left, p.Restarted = now, nil, nil, nil
	for i := range r.Parts { // their wait starts now
		if r.Parts[i].Step == Waiting {
			r.Parts[i].Since, r.Parts[i].Trouble = now, time.Time{}
		}
	}
	return Nothing
}

// Refused records that an order was not carried out. The order is repeated until it times out.
func (r *Run) Refused(why string, now time.Time) {
	if p := r.Current(); p != nil && p.Failed == "" {
		r.trouble(p, why, calmLimit, now)
	}
}

// trouble waits for a problem to clear, and fails on timeout.
func (r *Run) trouble(p *Part, why string, limit time.Duration, now time.Time) (failed bool) {
	p.lasts(limit, now)
	return r.expired(p, why, p.Trouble, limit, now)
}

// lasts records a problem, and reports whether it has lasted for the given time.
func (p *Part) lasts(d time.Duration, now time.Time) bool {
	if p.Trouble.IsZero() || now.Before(p.Trouble) {
		p.Trouble = now
	}
	return now.Sub(p.Trouble) >= d
}

// late waits for a step to finish, and fails on timeout.
func (r *Run) late(p *Part, why string, limit time.Duration, now time.Time) (failed bool) {
	p.Trouble = time.Time{}
	if now.Before(p.Since) {
		p.Since = now
	}
	return r.expired(p, why, p.Since, limit, now)
}

func (r *Run) expired(p *Part, why string, since time.Time, limit time.Duration, now time.Time) bool {
	if now.Sub(since) < limit {
		r.Waits = why
		return false
	}
	p.fail(fmt.Sprintf("%s, for %d minutes now", why, int(limit.Minutes())))
	return true
}

func (p *Part) to(step Step, now time.Time) {
	p.Step, p.Since, p.Trouble, p.Well = step, now, time.Time{}, time.Time{}
}

func (p *Part) fail(why string) {
	if p.Retreat != "" {
		why = p.Retreat + ". The update could not go back either: " + why
	}
	p.Failed, p.Retreat = why, ""
}
