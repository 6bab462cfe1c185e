// Package replicas says what the copies of a replicated group mean for its placement: which node could take it, and
// what an operator can do if none can.
package replicas

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Fitness says whether a node's copy and standby could take the group. It says nothing about the node itself.
type Fitness string

// The kinds of fitness.
const (
	Fit        Fitness = ""            // also if the group is not replicated
	NoSource   Fitness = "no-source"   // no copy has been named as the source yet
	HalfCopied Fitness = "half-copied" // it is being overwritten, or was left so
	Kept       Fitness = "kept"        // it is not current, and must not be overwritten
	Stale      Fitness = "stale"       // it is not current
	Doubted    Fitness = "doubted"     // the log calls it current, but an absent node may know better
	Failed     Fitness = "failed"      // it is current, but its standby has failed
	Rivalled   Fitness = "rivalled"    // it is current, but another copy was made a primary by hand
	Starting   Fitness = "starting"    // it is current, but its standby does not run yet
)

// Of returns the fitness of a node. A node that holds the group needs no standby.
func Of(g *state.Group, node string) Fitness {
	s := g.Copies
	switch i := g.Instances[node]; {
	case s == nil:
		return Fit
	case s.Version == 0:
		return NoSource
	case s.IsPartial(node):
		return HalfCopied
	case s.IsKept(node):
		return Kept
	case !s.IsCurrent(node):
		return Stale
	case i != nil && i.Held:
		return Fit
	case len(s.Unheard) > 0:
		return Doubted
	case s.Standbys[node].State == copies.Failed:
		return Failed
	case rival(g, node) != "":
		return Rivalled
	case s.Standbys[node].State == copies.Running:
		return Fit
	}
	return Starting
}

// IsSpare reports whether a node's standby runs, while the group's primary waits for another.
func IsSpare(v *state.State, group, node string) bool {
	g := v.Group(group)
	_, i := g.Holder()
	return Of(g, node) == Stale && i != nil && i.State == state.Online && len(g.Copies.Current) > 1 && !Lossy(v.Definition, g) &&
		v.Node(node).Up() && g.Copies.Standbys[node].State == copies.Running
}

// Sentence says why a node is not Fit.
func Sentence(g *state.Group, node string) string {
	s, its := g.Copies, "the copy of "+g.Name+" on "+node
	standby := "the standby of " + g.Name + " on " + node
	switch Of(g, node) {
	case NoSource:
		return its + " has not been named as the source"
	case HalfCopied:
		if s.IsCurrent(node) {
			return its + " is incomplete" + aside(s.Standbys[node].Sentence)
		}
		return its + " is half copied" + aside(s.Standbys[node].Sentence)
	case Failed:
		return standby + " has failed" + aside(s.Standbys[node].Sentence)
	case Doubted:
		return its + " may be old, because a member was restored and " + strings.Join(s.Unheard, " and ") + " has not answered since"
	case Rivalled:
		return rivalSentence(g, rival(g, node))
	case Starting:
		return standby + " does not run yet" + aside(s.Standbys[node].Sentence)
	}
	if at := EndsAt(s, node); !at.IsZero() {
		return its + " lacks what was written since " + at.UTC().Format(time.RFC3339)
	}
	return its + " is not current" + aside(s.Left[node].Sentence)
}

// EndsAt returns the time up to which a stale copy has every confirmed write, or zero if the log does not know.
func EndsAt(s *copies.Set, node string) time.Time {
	if s == nil || s.Left[node].Cause != copies.Behind && s.Left[node].Cause != copies.Unmanaged {
		return time.Time{}
	}
	return s.Left[node].At
}

func aside(s string) string {
	if s == "" {
		return ""
	}
	return " (" + s + ")"
}

// A Standstill is a state of the copies that no running node can end by itself.
type Standstill struct {
	// Unnamed means that the first source has yet to be named.
	Unnamed bool
	// Newest lists the nodes that have the newest data, none of which can take the group. It is empty if the log does
	// not know which they are.
	Newest []string
	// Next is the running node whose whole copy ends last, or "" if there is none.
	Next string
	// Sentence ends with Command, which ends the standstill.
	Sentence, Command string
}

// Stands returns the standstill of a group, or nil if it has none or is held.
func Stands(v *state.State, name string) *Standstill {
	d, g := v.Definition.Group(name), v.Groups[name]
	if d == nil || g == nil || g.Copies == nil {
		return nil
	}
	s := g.Copies
	if holder, _ := g.Holder(); holder != "" || slices.ContainsFunc(s.Current, func(node string) bool {
		return v.Nodes[node].Up() && (Of(g, node) == Fit || Of(g, node) == Starting)
	}) {
		return nil
	}
	out := &Standstill{Unnamed: s.Version == 0, Next: next(v, d, s)}
	out.Newest = slices.DeleteFunc(slices.Clone(s.Current), s.IsPartial)
	out.Command = "clmgr confirm data_loss " + name + " NODE=" + out.Next
	switch r, dispute := v.Definition.Replicated(d), Disputed(g); {
	case dispute != nil:
		out.Sentence, out.Command = dispute.Advice, dispute.Command
	case out.Unnamed && copies.IsMirror(r):
		out.Sentence, out.Command = "its mirrored disk is not formatted yet", "clmgr format mirrored_disk "+r.Name
	case out.Unnamed:
		out.Sentence, out.Command = "name the node that has the data", "clmgr online resource_group "+name+" NODE=NAME"
	case s.IsNew() && !copies.IsMirror(r):
		out.Sentence = "its source " + s.Chosen + " is not ready. If the data is on another node"
		out.Command = "clmgr online resource_group " + name + " NODE=" + cmp.Or(out.Next, "NAME")
	case len(s.Unheard) > 0:
		out.Newest, out.Next = nil, ""
		absent := strings.Join(s.Unheard, " and ")
		out.Sentence = "there may be newer data on " + absent + ". Start " + absent + ", or repair its network. If it is lost, name the best copy"
		out.Command = "clmgr confirm data_loss " + name + " NODE=NAME"
	case len(out.Newest) == 0:
		out.Sentence = "it is not known which copy has the newest data. Look at the copies, and name the best one"
		out.Command = "clmgr confirm data_loss " + name + " NODE=NAME"
	default:
		out.wait(v, s)
	}
	if out.Command != "" {
		out.Sentence += ": " + out.Command
	}
	return out
}

// wait words a standstill that a node with the newest data can end.
func (o *Standstill) wait(v *state.State, s *copies.Set) {
	has, it, lost := " has", "it", "it is"
	if len(o.Newest) > 1 {
		has, it, lost = " have", "one of them", "they are"
	}
	o.Sentence = "only " + strings.Join(o.Newest, " and ") + has + " the newest data"
	if o.Next != "" && !s.Until.IsZero() && !EndsAt(s, o.Next).IsZero() && s.Until.After(EndsAt(s, o.Next)) {
		o.Sentence += ", written until " + s.Until.UTC().Format(time.RFC3339)
	}
	switch n := v.Nodes[o.Newest[0]]; {
	case n.Up():
		o.Sentence += ". Repair the standby on " + n.Name + ", which is tried again by itself"
	case n.Alive():
		o.Sentence, o.Command = o.Sentence+". Start cluster services there", "clmgr online node "+n.Name
		return
	default:
		o.Sentence += ". Start " + it
	}
	if o.Next == "" {
		o.Command = ""
		return
	}
	o.Sentence += "; if " + lost + " lost"
}

func next(v *state.State, d *cluster.ResourceGroup, s *copies.Set) (best string) {
	for _, node := range d.Nodes {
		if v.Nodes[node].Alive() && !s.IsCurrent(node) && !s.IsPartial(node) && (best == "" || EndsAt(s, node).After(EndsAt(s, best))) {
			best = node
		}
	}
	return best
}

// Remedy says how a node that is not Fit becomes able to take the group from a running primary.
func Remedy(g *state.Group, node string) (advice, command string) {
	switch Of(g, node) {
	case Kept:
		return "It is kept, because it may have writes that no other copy has. To give them up", "clmgr discard copy " + g.Name + " NODE=" + node
	case Rivalled:
		return "Start the group there, and move it afterwards", "clmgr online resource_group " + g.Name + " NODE=" + rival(g, node)
	case Failed:
		return "Repair the cause on " + node + ". To see what is known", "clmgr explain " + g.Name
	}
	return "It must catch up first. To see whether it does", "clmgr explain " + g.Name
}

// WayOut says what an operator can do whose request for a node was refused because it is not Fit.
func WayOut(v *state.State, g *state.Group, node string) string {
	if s := Stands(v, g.Name); s != nil {
		return s.Sentence
	}
	if holder, _ := g.Holder(); holder == "" && !g.Copies.IsUsable(node) {
		return "it catches up once the group runs on another node: clmgr online resource_group " + g.Name
	}
	advice, command := Remedy(g, node)
	return advice + ": " + command
}

// Advice returns a further sentence on the first of the groups that has a standstill, or "".
func Advice(v *state.State, groups []*state.Group) string {
	for _, g := range groups {
		if s := Stands(v, g.Name); s != nil {
			return phrase.Then(s.Sentence)
		}
	}
	return ""
}

// Misplaced returns why the node is the wrong one for groups that run there, or are to join those that do. It returns ""
// if its copies serve.
func Misplaced(groups []*state.Group, node string) string {
	for _, g := range groups {
		if fit := Of(g, node); fit != Fit && fit != Starting {
			return Sentence(g, node)
		}
	}
	return ""
}

// Scattered reports whether each of the groups has a running node with its data, but no such node has the data of all.
func Scattered(v *state.State, groups []*state.Group) bool {
	return len(groups) > 1 && !slices.ContainsFunc(groups, func(g *state.Group) bool { return Stands(v, g.Name) != nil }) &&
		!slices.ContainsFunc(groups[0].Copies.Current, func(node string) bool { return v.Nodes[node].Up() && Misplaced(groups, node) == "" })
}

// Preferred returns the last primary of free replicated groups, if their start should prefer it to the order of the
// list, or "". It alone may have writes that were not confirmed or not yet replicated, and any other choice has it
// copied anew.
func Preferred(def *cluster.Definition, groups []*state.Group) string {
	for _, g := range groups {
		stays := def.Group(g.Name).Fallback == cluster.NeverFallback
		if holder, _ := g.Holder(); holder == "" && g.Intent == nil && (stays || Lossy(def, g)) {
			return g.Copies.Primary
		}
	}
	return ""
}

// Lossy reports whether a replicated group's current copies may lack confirmed writes of the last primary.
func Lossy(def *cluster.Definition, g *state.Group) bool {
	return !def.Replicated(def.Group(g.Name)).Synchronous
}

// Patience is how long a start waits for the standby of a better node, while another node is ready.
const Patience = 30 * time.Second

// LastNews returns when a standby of the group last changed its state.
func LastNews(g *state.Group) (at time.Time) {
	for _, r := range g.Copies.Reported {
		if r.At.After(at) {
			at = r.At
		}
	}
	return at
}
