package state

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A new definition can change a running group's resources, for example by removing a file system or adding an address.
// The definition is active as soon as a majority has it, but the group's holder may not have heard of it, may be cut
// off, or may fail to unmount the file system. Two nodes could then have it: the old holder, and the holder of the
// group that it now belongs to. So each held instance records what it may still have from former definitions (Changes),
// from the very entry that activates a definition until its node reports it stopped or the instance is free. A
// definition that gives such a thing to another group is refused, and a release counts only once the node has stopped
// these things too (package daemon). Test: TestNoThingIsHeldTwice.

// A Change is a thing that a held group has gained or lost through a definition. It is kept until the node reports it
// done.
type Change struct {
	Thing string `json:"thing"`           // cluster.Thing.Key
	Name  string `json:"name"`            // cluster.Thing.Name
	Holds string `json:"holds,omitempty"` // cluster.Thing.Holds
	// Gone means that the group has lost the thing, and the node may still have it. Otherwise the group has gained it,
	// and the node may not have it yet.
	Gone    bool   `json:"gone,omitempty"`
	Version uint64 `json:"version"`        // of the definition that changed it
	From    uint64 `json:"from,omitempty"` // if Gone, the newest version that had it (in State.Formers)
	// Failed says why the node could not make the change. The node retries when the operator clears or restarts the
	// group.
	Failed string `json:"failed,omitempty"`
}

// Sentence describes the pending work on the node and why it is not done: "file_system data is to be released on node
// n1 ...".
func (c *Change) Sentence(node string) string {
	verb := "acquired"
	if c.Gone {
		verb = "released"
	}
	if c.Failed != "" {
		return c.Name + " could not be " + verb + " on node " + node + " after a change of the configuration: " + c.Failed
	}
	return c.Name + " has still to be " + verb + " on node " + node + " after a change of the configuration"
}

// Changed is a node's report on changes of a group that it holds.
type Changed struct {
	Node        string        `json:"node"`
	Incarnation uint64        `json:"incarnation"`
	Group       string        `json:"group"`
	Generation  uint64        `json:"generation"`
	Done        []ChangeState `json:"done"`
}

// A ChangeState is the status of one change: confirmed done, or the reason why not.
type ChangeState struct {
	Thing   string `json:"thing"`
	Version uint64 `json:"version"`
	Failed  string `json:"failed,omitempty"`
}

// Taken names a thing that the definition would give to a group while another group's holder may still have it. It
// returns "" if there is none.
func (s *State) Taken(d *cluster.Definition) string {
	type holder struct {
		group, node string
		gone        bool // the group has lost it already
	}
	held := map[string][]holder{}
	for _, name := range s.GroupNames() {
		g, def := s.Groups[name], s.Definition.Group(name)
		if g == nil || def == nil {
			continue
		}
		for _, node := range heldNodes(g) {
			for _, c := range g.Instances[node].Changes {
				if c.Gone && c.Holds != "" {
					held[c.Holds] = append(held[c.Holds], holder{name, node, true})
				}
			}
			for _, t := range s.Definition.Things(s.Definition.GroupOn(def.Name, node)) {
				if t.Holds != "" {
					held[t.Holds] = append(held[t.Holds], holder{name, node, false})
				}
			}
		}
	}
	if len(held) == 0 {
		return ""
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, t := range d.Things(g) {
			k := slices.IndexFunc(held[t.Holds], func(h holder) bool { return h.group != g.Name })
			if k < 0 {
				continue
			}
			h := held[t.Holds][k]
			if h.gone {
				return t.Name + " cannot become group " + g.Name + "'s: group " + h.group + " has lost it, and node " + h.node +
					" has not said yet that it has let go of it (" + t.Holds + ")"
			}
			return t.Name + " cannot become group " + g.Name + "'s: node " + h.node + " holds it with group " + h.group + " (" + t.Holds +
				"); take it out of group " + h.group + " first, and give it to " + g.Name + " when it is released; or bring group " + h.group + " offline"
		}
	}
	return ""
}

// keepChanges records on each held instance the things that the new definition removes from or adds to its group. Call
// it before install.
func (t *tx) keepChanges(d *cluster.Definition) {
	old, from := t.s.Definition, t.s.DefinitionVersion
	version := from + 1
	for i := range old.ResourceGroups {
		was, now := &old.ResourceGroups[i], d.Group(old.ResourceGroups[i].Name)
		g := t.s.Groups[was.Name]
		if g == nil || now == nil {
			continue
		}
		for _, node := range heldNodes(g) {
			before, after := old.Things(old.GroupOn(was.Name, node)), d.Things(d.GroupOn(was.Name, node))
			list := append(differ(before, after, Change{Gone: true, Version: version, From: from}), differ(after, before, Change{Version: version})...)
			if len(list) == 0 {
				continue
			}
			w := t.instance(was.Name, node)
			w.Changes = slices.DeleteFunc(slices.Clone(w.Changes), func(c Change) bool {
				return slices.ContainsFunc(list, func(n Change) bool { return n.Thing == c.Thing })
			})
			w.Changes = append(w.Changes, list...)
			if !list[len(list)-1].Gone {
				w.GrownAt = t.e.Index
			}
			if t.s.Formers[from] == nil {
				formers := map[uint64]*cluster.Definition{from: old}
				maps.Copy(formers, t.s.Formers)
				t.s.Formers = formers
			}
		}
	}
	t.s.KeptVersion = version
	t.dropFormers()
}

// differ lists the things of a that b does not have, as changes like c.
func differ(a, b []cluster.Thing, c Change) []Change {
	var out []Change
	for _, x := range a {
		if !slices.ContainsFunc(b, func(y cluster.Thing) bool { return x.Key == y.Key }) {
			c.Thing, c.Name, c.Holds = x.Key, x.Name, x.Holds
			out = append(out, c)
		}
	}
	return out
}

// dropFormers forgets definitions that no change needs any more.
func (t *tx) dropFormers() {
	if len(t.s.Formers) == 0 {
		return
	}
	needed := map[uint64]*cluster.Definition{}
	for _, g := range t.s.Groups {
		for _, i := range g.Instances {
			for _, c := range i.Changes {
				if c.Gone && t.s.Formers[c.From] != nil {
					needed[c.From] = t.s.Formers[c.From]
				}
			}
		}
	}
	if len(needed) == len(t.s.Formers) {
		return
	}
	if len(needed) == 0 {
		needed = nil
	}
	t.s.Formers = needed
}

// changes applies a node's report on the changes of a group that it holds. A report on another version of a change is
// stale and ignored.
func (t *tx) changes(c *Changed) {
	what := "the report on changes of group " + c.Group
	if t.subject(c.Node, c.Incarnation, what) == nil {
		return
	}
	g := t.s.Groups[c.Group]
	if g == nil {
		t.refuse("%s by node %s: there is no such group", what, c.Node)
		return
	}
	i := g.Instances[c.Node]
	if i == nil || !i.Held || i.Generation != c.Generation || i.Incarnation != c.Incarnation {
		t.refuse("%s by node %s is about generation %d, which is not held there", what, c.Node, c.Generation)
		return
	}
	var left []Change
	var events []func()
	for _, x := range i.Changes {
		k := slices.IndexFunc(c.Done, func(s ChangeState) bool { return s.Thing == x.Thing && s.Version == x.Version })
		verb := "acquired"
		if x.Gone {
			verb = "released"
		}
		switch {
		case k < 0:
			left = append(left, x)
		case c.Done[k].Failed == "":
			events = append(events, func() {
				t.event(EventResourceModify, c.Node, c.Group, "%s was %s by a change of the definition", x.Name, verb)
			})
		default:
			if why := bounded(c.Done[k].Failed); why != x.Failed {
				x.Failed = why
				events = append(events, func() {
					t.event(EventError, c.Node, c.Group, "%s could not be %s after a change of the definition: %s", x.Name, verb, why)
				})
			}
			left = append(left, x)
		}
	}
	if len(events) == 0 {
		return // repeated
	}
	t.instance(c.Group, c.Node).Changes = left
	t.dropFormers()
	for _, say := range events {
		say()
	}
}

// clearChanges clears the failures of a group's changes, which makes their nodes retry, and reports whether there were
// any. The changes themselves stay, so the log still knows what a node may hold.
func clearChanges(t *tx, d *cluster.ResourceGroup) (cleared bool) {
	for _, node := range heldNodes(t.s.Groups[d.Name]) {
		list := slices.Clone(t.s.Instance(d.Name, node).Changes)
		if !slices.ContainsFunc(list, func(c Change) bool { return c.Failed != "" }) {
			continue
		}
		for k := range list {
			list[k].Failed = ""
		}
		t.instance(d.Name, node).Changes, cleared = list, true
	}
	return cleared
}
