package state

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// acquire enforces promises P1 and P2; see the package comment.
func (t *tx) acquire(c *Acquire) {
	d, g := t.s.definition(c.Group), t.s.Groups[c.Group]
	if d == nil || g == nil {
		t.refuse("there is no group %s in the definition", c.Group)
		return
	}
	if !d.Has(c.Node) {
		t.refuse("node %s is not in the list of group %s", c.Node, c.Group)
		return
	}
	n := t.subject(c.Node, c.Incarnation, "the acquisition of group "+c.Group)
	if n == nil {
		return
	}
	if based := t.s.Based(c.Group, c.Node); c.Based != based {
		t.refuse("the acquisition of group %s was planned on generation %d, the newest is %d", c.Group, c.Based, based)
		return
	}
	if c.Found && !Unclaimed(t.s, c.Group, c.Node) {
		t.refuse("group %s cannot be taken over on node %s: the cluster has started it, or the node's services", c.Group, c.Node)
		return
	}
	if why := t.s.startForbidden(d, g, n); why != "" && !c.Found {
		t.refuse("%s", why)
		return
	}
	if !g.Copies.Admits(t.s.Definition.Replicated(d), c.Node, c.Found) {
		t.refuse("group %s cannot start on node %s: its copy of the data is not current", c.Group, c.Node)
		return
	}
	if t.s.Generation&(1<<generationBits-1) == 1<<generationBits-1 {
		t.refuse("the generations of epoch %d are used up", t.s.Epoch)
		return
	}
	if c.Found {
		nameFirstSource(t, d, c.Node)
		claim(t, d, c)
		unmanageCopies(t, d, c.Node)
		return
	}
	t.begins(d, c)
	t.markOutlived(d.Name)
}

// markOutlived makes the running children of a parent restart that has not waited for their stop.
func (t *tx) markOutlived(parent string) {
	if !t.s.StartsBesideChildren(parent) {
		return
	}
	for i := range t.s.Definition.Dependencies {
		if x := &t.s.Definition.Dependencies[i]; x.Parent == parent && t.s.Groups[x.Child] != nil && !t.s.Groups[x.Child].Suspended {
			for node, inst := range t.s.Groups[x.Child].Instances {
				if inst.Held && (inst.State == Online || inst.State == Acquiring) && t.s.Node(node).Alive() {
					t.instance(x.Child, node).Outlived = parent
				}
			}
		}
	}
}

// StartsBesideChildren reports whether a group's start need not wait for its children to stop, because its node has died.
// They have lost it already, and their stop may be waiting for it. That gives no group to a second node, because the proof
// of that death has freed this one, and a child starts again only after its own release.
func (s *State) StartsBesideChildren(group string) bool {
	g := s.Groups[group]
	return g != nil && g.Unreleased != "" && s.Upgraded()
}

// startForbidden returns why the group must not start on the node, or "" if it may.
func (s *State) startForbidden(d *cluster.ResourceGroup, g *Group, n *Node) string {
	cannot := "group " + d.Name + " cannot start on node " + n.Name + ": "
	switch {
	case n.Lost != nil:
		return cannot + "the node is silent (" + n.Lost.Sentence + ")"
	case !n.Up():
		return cannot + "its cluster services are " + string(n.Services)
	case n.Quarantined != "":
		return cannot + "the node is quarantined"
	case n.Resetting != "":
		return cannot + "the node is about to be reset"
	}
	if nodes := s.Awaited(d.Name); len(nodes) > 0 && !d.Concurrent() {
		return cannot + "node " + nodes[0] + " is not accounted for since the cluster's start"
	}
	for _, node := range heldNodes(g) {
		i := g.Instances[node]
		if !d.Concurrent() || node == n.Name {
			return cannot + "node " + node + " holds it (" + string(i.State) + "), and neither a release nor a proof is in the log"
		}
	}
	return ""
}

// begins raises the generation and gives the group to the node.
func (t *tx) begins(d *cluster.ResourceGroup, c *Acquire) {
	t.s.Generation++
	gen := t.s.Generation
	g := t.group(d.Name)
	g.Generation, g.Phase, g.Intent, g.LastReason, g.Freed = gen, PhaseActive, nil, bounded(c.Reason), ""
	g.ErrorForNetwork, g.Dynamic = false, 0
	if c.Dynamic {
		g.Dynamic = t.e.Index
	}
	if !d.Concurrent() {
		for _, node := range d.Nodes {
			if i := g.Instances[node]; i != nil && node != c.Node && (i.State == TempError || i.State == Error || i.State == Unmanaged) {
				t.turn(t.instance(d.Name, node), Offline, i.Sentence)
			}
		}
	}
	i := t.instance(d.Name, c.Node)
	*i = Instance{State: Acquiring, Held: true, Incarnation: c.Incarnation, Generation: gen, Since: t.e.Index, Sentence: bounded(c.Reason), Again: i.Again}
	t.res.Generation = gen
	g.Copies = g.Copies.Acquired(c.Node, stamp(t))
	t.event(EventGroupAcquire, c.Node, d.Name, "acquire %s on %s (%s)", d.Name, c.Node, c.Reason)
}

func (t *tx) release(c *Release) {
	d, g := t.s.definition(c.Group), t.s.Groups[c.Group]
	if d == nil || g == nil {
		t.refuse("there is no group %s in the definition", c.Group)
		return
	}
	n := t.subject(c.Node, c.Incarnation, "the release of group "+c.Group)
	if n == nil {
		return
	}
	i := g.Instances[c.Node]
	switch {
	case i == nil || !i.Held || i.Incarnation != c.Incarnation || i.Generation != c.Generation:
		t.refuse("group %s cannot be released on node %s: it is not held there at generation %d", c.Group, c.Node, c.Generation)
	case i.State == Releasing:
		t.refuse("group %s is being released on node %s already", c.Group, c.Node)
	case i.State == Unmanaged:
		t.refuse("group %s is UNMANAGED on node %s: the cluster does not touch it", c.Group, c.Node)
	case g.Suspended:
		t.refuse("group %s is suspended: the cluster does not touch it", c.Group)
	default:
		w := t.instance(c.Group, c.Node)
		t.turn(w, Releasing, c.Reason)
		w.Cause, w.DueTo, w.Failed = c.Cause, c.DueTo, i.Failed
		if c.Anew && c.Cause == CauseOffline && !g.Offline && !d.Concurrent() {
			w.Cause = CauseAnew
		}
		wg := t.group(c.Group)
		wg.LastReason = bounded(c.Reason)
		if !d.Concurrent() {
			wg.Intent = &Intent{Cause: c.Cause, From: c.Node, To: c.To}
		}
		t.event(EventGroupMove, c.Node, c.Group, "release %s on %s (%s)", c.Group, c.Node, c.Reason)
	}
}

func (t *tx) giveUp(c *GiveUp) {
	d, g := t.s.definition(c.Group), t.s.Groups[c.Group]
	switch {
	case d == nil || g == nil:
		t.refuse("there is no group %s in the definition", c.Group)
	case !d.Has(c.Node):
		t.refuse("node %s is not in the list of group %s", c.Node, c.Group)
	case c.Based != t.s.Based(c.Group, c.Node):
		t.refuse("giving up group %s was planned on generation %d, the newest is %d", c.Group, c.Based, t.s.Based(c.Group, c.Node))
	case !free(g) && !d.Concurrent():
		t.refuse("group %s is held: it cannot be given up", c.Group)
	case d.Concurrent() && c.Retry != nil: // the other instances keep running
		if i := g.Instances[c.Node]; i == nil || i.Held || i.State != Error {
			t.refuse("group %s has not failed on node %s", c.Group, c.Node)
			return
		}
		t.instance(c.Group, c.Node).Again = c.Retry
		t.event(EventGroupError, c.Node, c.Group, "group %s is in ERROR on node %s: %s", c.Group, c.Node, c.Reason)
	default:
		w := t.group(c.Group)
		w.Phase, w.Intent, w.ErrorForNetwork, w.LastReason = PhaseError, nil, c.ForNetwork, bounded(c.Reason)
		w.Retry = c.Retry
		t.endErrors(d)
		w.Tried = nil
		t.turn(t.instance(c.Group, c.Node), Error, c.Reason)
		t.event(EventGroupError, c.Node, c.Group, "group %s is in ERROR on node %s: %s", c.Group, c.Node, c.Reason)
	}
}

// turn changes an instance's state and clears the fields that belonged to the old one.
func (t *tx) turn(i *Instance, s InstanceState, sentence string) {
	if i.State != Acquiring || s != Online {
		i.Outlived = ""
	}
	i.State, i.Sentence, i.Since = s, bounded(sentence), t.e.Index
	i.DueTo, i.Cause, i.Failed, i.Retry = "", "", false, false
	i.Apps, i.Restart, i.Starting, i.AfterFailure, i.Down = nil, nil, false, false, false
}

func (t *tx) report(c *Report) {
	what := "the report (" + string(c.Outcome) + ") of group " + c.Group
	n := t.subject(c.Node, c.Incarnation, what)
	if n == nil {
		return
	}
	d, g := t.s.definition(c.Group), t.s.Groups[c.Group]
	if d == nil || g == nil {
		t.refuse("%s by node %s: there is no such group in the definition", what, c.Node)
		return
	}
	i := g.Instances[c.Node]
	if c.Former != 0 {
		t.reportFormer(d, c, n, i)
		return
	}
	if i == nil || i.Generation != c.Generation || i.Incarnation != c.Incarnation || !i.Held {
		t.refuse("%s by node %s is about generation %d, which is not held there", what, c.Node, c.Generation)
		return
	}
	switch c.Outcome {
	case OutcomeOnline:
		t.reportOnline(d, c, i)
	case OutcomeAcquireFailed, OutcomeReleased, OutcomeFoundStopped:
		if c.Stale && c.Applied < i.GrownAt {
			t.refuse("%s by node %s was made by a daemon that was started again and does not know what the group was given since index %d", what, c.Node, i.GrownAt)
			return
		}
		t.reportStopped(d, c, i)
	case OutcomeReleaseFailed:
		t.reportStuck(d, c, i)
	case OutcomeAppFailed:
		t.reportFailed(d, c, i)
	default:
		t.refuse("%s by node %s: there is no such outcome", what, c.Node)
	}
}

func (t *tx) reportOnline(d *cluster.ResourceGroup, c *Report, i *Instance) {
	switch i.State {
	case Online:
		if i.Starting != c.Starting {
			w := t.instance(d.Name, c.Node)
			w.Starting, w.AfterFailure = c.Starting, c.Starting && i.Restart == nil && len(i.Changes) == 0
		}
		return
	case Unmanaged:
		return
	case Acquiring:
	default:
		t.refuse("group %s is %s on node %s: it cannot become online", d.Name, i.State, c.Node)
		return
	}
	if i.Outside && c.Applied < i.Since {
		t.refuse("the report of group %s by node %s was made before the node knew that the group is managed again", d.Name, c.Node)
		return
	}
	w := t.instance(d.Name, c.Node)
	w.Outside, w.Again = false, w.Again.served()
	t.turn(w, Online, i.Sentence)
	g := t.group(d.Name)
	w.Starting, w.AfterFailure = c.Starting, c.Starting && (len(g.Tried) > 0 || g.Unreleased != "")
	g.Tried, g.Unreleased = nil, "" // the recovery chain ends
	g.Copies = g.Copies.Promoted(c.Node)
	g.retried()
	if k := g.Marks[c.Node]; g.Retry != nil && k != nil && k.Kind == MarkAcquisition { // the failure has passed
		t.unmark(d.Name, c.Node)
	}
	t.event(EventGroupMoveComplete, c.Node, d.Name, "group %s is online on node %s%s", d.Name, c.Node, colon(c.Sentence))
	arriveInSite(t, d, c.Node)
}

// reportStopped handles the three outcomes after which the group may start elsewhere.
func (t *tx) reportStopped(d *cluster.ResourceGroup, c *Report, i *Instance) {
	how, name := freedByRelease, EventGroupRelease
	if c.Outcome == OutcomeAcquireFailed && i.State == Acquiring {
		how, name = freedByFailure, EventGroupAcquireFailed
	}
	t.event(name, c.Node, d.Name, "group %s on node %s: %s%s", d.Name, c.Node, outcomeWords[c.Outcome], colon(c.Sentence))
	t.freed(d, c.Node, how, c.Sentence)
	t.stopped(c.Node)
}

var outcomeWords = map[Outcome]string{
	OutcomeAcquireFailed: "could not be acquired, and is stopped",
	OutcomeReleased:      "released",
	OutcomeFoundStopped:  "found stopped",
}

func (t *tx) reportStuck(d *cluster.ResourceGroup, c *Report, i *Instance) {
	if i.State == Error {
		return
	}
	why := cmp.Or(i.Cause, CauseLease) // without one, the node itself initiated the release
	w := t.instance(d.Name, c.Node)
	t.turn(w, Error, problem.ReleasedStopFailed+c.Sentence)
	w.Cause, w.Down = why, c.Down
	t.event(EventGroupReleaseFailed, c.Node, d.Name, "group %s could not be released on node %s%s", d.Name, c.Node, colon(c.Sentence))
}

func (t *tx) reportFailed(d *cluster.ResourceGroup, c *Report, i *Instance) {
	if i.State != Online || i.Failed {
		if i.State != Online && i.State != Acquiring {
			t.refuse("group %s is %s on node %s: its application cannot fail there", d.Name, i.State, c.Node)
		}
		return
	}
	w := t.instance(d.Name, c.Node)
	w.Failed = true
	t.marks(d.Name)[c.Node] = &Mark{Kind: MarkApplication, At: t.at(), Sentence: bounded(c.Sentence)}
	t.event(EventServerDown, c.Node, d.Name, "the application of group %s has failed on node %s%s", d.Name, c.Node, colon(c.Sentence))
}

// How an instance came to be free.
type freeing int

const (
	freedByRelease freeing = iota
	freedByFailure         // its acquisition failed
	freedByDeath           // the incarnation is dead
)

// freed is the one place where an instance stops being held. What the group does next depends on what it was released for.
func (t *tx) freed(d *cluster.ResourceGroup, node string, how freeing, sentence string) {
	i := t.instance(d.Name, node)
	was := *i
	failed := how == freedByFailure || how == freedByRelease && was.Cause == CauseFailure
	next := Offline
	if failed && d.Concurrent() {
		next = Error // a concurrent group has no failover
	} else if failed {
		next = TempError // the planner finds another node, or gives up
	}
	due := was.DueTo
	t.turn(i, next, sentence)
	i.Held, i.Outside, i.DueTo, i.Again = false, false, due, i.Again.served()
	if how != freedByDeath { // the node has stopped everything; a dead one may still have to before it returns without a reset
		i.Changes, i.GrownAt = nil, 0
		t.dropFormers()
	}
	// An application's mark takes precedence and is kept. An acquisition's mark records the failure of the latest
	// attempt.
	k, again := t.s.Groups[d.Name].Marks[node], t.s.Groups[d.Name].Retry != nil
	if how == freedByFailure && (k == nil || again && k.Kind == MarkAcquisition) {
		t.marks(d.Name)[node] = &Mark{Kind: MarkAcquisition, At: t.at(), Sentence: bounded(sentence)}
	}
	if d.Concurrent() {
		return
	}
	g := t.group(d.Name)
	g.Copies = g.Copies.Freed(node, how != freedByDeath, stamp(t))
	if !free(g) { // only after a forced configuration
		return
	}
	if failed {
		g.Tried = with(g.Tried, node)
	}
	g.Phase, g.Freed = PhaseRecover, freedWords(node, was, how, sentence)
	switch was.Cause {
	case CauseOffline, CauseStop:
		g.Phase, g.Intent, g.Tried = PhaseParked, nil, nil
	case CauseAnew:
		g.Phase, g.Intent, g.Tried = PhaseRequest, nil, nil
	case CauseFailure:
		g.Intent = nil
	case CauseCondition: // when it passes again, the fallback policy alone decides whether the group returns
		forgetPlacement(t, d.Name, func(at string) bool { return at == node })
	case "":
		g.Intent = nil
		if how == freedByRelease && was.State != Unmanaged {
			g.Intent = &Intent{Cause: CauseLease, From: node}
		}
		// As with a node that dies, a handover by an isolated node ends the operator's placement there.
		if n := t.s.Nodes[node]; how == freedByRelease && n != nil && n.Lost != nil && g.Override != nil && g.Override.Node == node {
			g.Override = nil
		}
	}
	if g.Offline {
		g.Phase, g.Intent, g.Tried = PhaseParked, nil, nil
	}
	if was.State == Unmanaged && how == freedByRelease {
		g.Phase, g.Intent = PhaseParked, nil // the operator stopped it by hand
	}
}

// forgetPlacement forgets the operator's placement of the group or of its same-node set, if its node is one to forget.
func forgetPlacement(t *tx, group string, forget func(node string) bool) {
	for _, name := range t.s.Definition.MovesWith(group) {
		if g := t.s.Groups[name]; g != nil && g.Override != nil && forget(g.Override.Node) {
			t.group(name).Override = nil
		}
	}
}

func freedWords(node string, was Instance, how freeing, sentence string) string {
	switch {
	case how == freedByDeath:
		return sentence
	case how == freedByFailure:
		return "it could not be acquired on " + node
	case was.Cause == "":
		return "node " + node + " gave it up"
	case was.State == Error:
		return "released on " + node
	}
	return was.Sentence
}

func (t *tx) timerFired(c *TimerFired) {
	timer := t.s.Timers[c.Timer]
	rule := t.s.Definition.FallbackTimer(c.Timer)
	switch {
	case timer == nil || rule == nil:
		t.refuse("there is no fallback timer %s", c.Timer)
	case !timer.Due.Equal(c.Due) || timer.Due.IsZero():
		t.refuse("the fallback timer %s is not due at %v", c.Timer, c.Due)
	default:
		after := c.Due
		if t.at().After(after) {
			after = t.at() // missed firings count as one
		}
		t.timers()[c.Timer] = &Timer{Name: c.Timer, Fired: c.Due, Due: nextFiring(*rule, after)}
		t.event(EventTimer, "", "", "the fallback timer %s has fired", c.Timer)
	}
}

func (t *tx) tokenAdd(c *TokenAdd) {
	if len(c.Hash) != 64 {
		t.refuse("a token's hash has 64 hexadecimal digits")
		return
	}
	if why := t.s.noJoinNow(); why != "" {
		t.refuse("%s", why)
		return
	}
	if len(t.s.Tokens) >= 256 { // bound the map by dropping unusable tokens
		for _, h := range t.s.tokenHashes() {
			if tok := t.s.Tokens[h]; tok.UsedBy != "" || t.at().After(tok.Expires) {
				delete(t.tokens(), h)
			}
		}
	}
	if c.Sole {
		for _, h := range t.s.tokenHashes() {
			if tok := t.s.Tokens[h]; tok.Node == c.Node && tok.UsedBy == "" {
				delete(t.tokens(), h)
			}
		}
	}
	t.tokens()[c.Hash] = &Token{Hash: c.Hash, Node: c.Node, Expires: c.Expires, By: t.e.Command.By}
}

func (s *State) tokenHashes() []string {
	var out []string
	for h := range s.Tokens {
		out = append(out, h)
	}
	slices.Sort(out)
	return out
}

func (t *tx) tokenUse(c *TokenUse) {
	if why := t.s.RefusesToken(c, t.at()); why != "" {
		t.refuse("%s", why)
		return
	}
	used := *t.s.Tokens[c.Hash]
	used.UsedBy = c.Node
	t.tokens()[c.Hash] = &used
}

// CheckToken is like RefusesToken. The error is a problem.TokenRefused if trying again cannot help.
func (s *State) CheckToken(c *TokenUse, at time.Time) error {
	if why := s.noJoinNow(); why != "" {
		return errors.New(why)
	}
	if why := s.RefusesToken(c, at); why != "" {
		return problem.Received(problem.TokenRefused.Code, why)
	}
	return nil
}

// RefusesToken returns why a token cannot be used to join, or "" if it can. Strangers can try as often as they like, so
// a leader checks this before it writes to the log.
func (s *State) RefusesToken(c *TokenUse, at time.Time) string {
	tok := s.Tokens[c.Hash]
	switch why := s.noJoinNow(); {
	case why != "":
		return why
	case tok == nil:
		return "the join token is not known to this cluster"
	case tok.UsedBy != "" && !s.joinsAgain(c.Node, c.Hash):
		return "the join token was used already, by node " + tok.UsedBy
	case tok.Node != "" && tok.Node != c.Node:
		return "the join token is for node " + tok.Node + ", not for " + c.Node
	case at.After(tok.Expires):
		return "the join token expired at " + tok.Expires.UTC().Format("2006-01-02 15:04:05 UTC")
	}
	return ""
}
