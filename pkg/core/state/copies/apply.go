package copies

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Events of copies.
const (
	EventStale         = "copy_stale"
	EventCurrent       = "copy_current"
	EventOverwrite     = "copy_overwrite"
	EventSource        = "copy_source"
	EventDiscard       = "copy_discard"
	EventStandbyFailed = "standby_failed"
)

// Limits that keep an agent from filling the log's state.
const (
	MaxAttributes = 32  // of one group on one node
	MaxName       = 128 // bytes
	MaxValue      = 1024
	maxSentence   = 512
)

// Facts are what the rest of the state knows about a group when an entry is applied.
type Facts struct {
	Stamp
	By       string
	Group    *cluster.ResourceGroup
	Resource *cluster.Replicated // nil if the group has none
	// Held lists the nodes that may hold the group. There are several only after a forced configuration.
	Held []string
	// Holder is the node that the group was given to, or zero. Online means that its start has completed, and that it
	// is neither being released nor unmanaged.
	Holder Sender
	Online bool
	// Doubted means that the holder is silent, has booted since, or is about to be fenced or reset.
	Doubted   bool
	Suspended bool
}

// An Outcome is a Set after a rule, or the reason why nothing changes.
type Outcome struct {
	Set     *Set
	Events  []Event
	Refused string
}

// An Event is a line for the cluster's history.
type Event struct{ Name, Node, Sentence string }

func refuse(format string, args ...any) Outcome {
	return Outcome{Refused: fmt.Sprintf(format, args...)}
}

func (o *Outcome) tell(name, node, format string, args ...any) {
	o.Events = append(o.Events, Event{Name: name, Node: node, Sentence: fmt.Sprintf(format, args...)})
}

// ByOperator reports whether the command is an operator's request, which needs no sender.
func (c *Command) ByOperator() bool { return c.Source != nil || c.Discard != nil }

// subject returns the node whose copy the command is about, and how many of its forms are set.
func (c *Command) subject() (node string, forms int) {
	if c.Stale != nil {
		node, forms = c.Stale.Node, forms+1
	}
	if c.Current != nil {
		node, forms = c.Current.Node, forms+1
	}
	if c.Overwrite != nil {
		node, forms = c.From.Node, forms+1
	}
	if c.Keep != nil {
		node, forms = c.From.Node, forms+1
	}
	if c.Standby != nil {
		node, forms = c.From.Node, forms+1
	}
	if c.Attribute != nil {
		node, forms = c.Attribute.Node, forms+1
	}
	if c.Source != nil {
		node, forms = c.Source.Node, forms+1
	}
	if c.Discard != nil {
		node, forms = c.Discard.Node, forms+1
	}
	return node, forms
}

// Apply returns the outcome of a command. The caller has checked that the sender is its node's living incarnation.
func (s *Set) Apply(c *Command, f Facts) Outcome {
	node, forms := c.subject()
	switch {
	case f.Resource == nil:
		return refuse("group %s has no replicated resource", f.Group.Name)
	case forms != 1:
		return refuse("a command about the copies of group %s must have exactly one form", f.Group.Name)
	case !f.Group.Has(node):
		return refuse("node %s is not in the list of group %s", node, f.Group.Name)
	case s == nil:
		s = &Set{Of: f.Resource.Key}
	}
	switch {
	case c.Stale != nil:
		return s.stale(c.Stale, c.From, f)
	case c.Current != nil:
		return s.current(c.Current, c.From, f)
	case c.Overwrite != nil:
		return s.overwrite(c.Overwrite, node, f)
	case c.Keep != nil:
		return s.keep(c.Keep, node, f)
	case c.Standby != nil:
		return s.report(*c.Standby, c.From, f)
	case c.Attribute != nil:
		return s.attribute(c.Attribute, c.From, f)
	case c.Source != nil:
		return s.source(c.Source, f)
	}
	return s.discard(node, f)
}

// notJudge returns why the sender may not judge the copies, or "" if it may.
func (f *Facts) notJudge(from Sender) string {
	switch h := f.Holder; {
	case from.Node != h.Node || from.Incarnation != h.Incarnation || from.Generation != h.Generation:
		return fmt.Sprintf("node %s does not hold group %s at generation %d", from.Node, f.Group.Name, from.Generation)
	case f.Doubted:
		return "node " + from.Node + " is silent, or about to be fenced or reset"
	}
	return ""
}

// stale is accepted in every state of the holder, because a primary also writes while it starts and stops.
func (s *Set) stale(c *Stale, from Sender, f Facts) Outcome {
	if why := f.notJudge(from); why != "" {
		return refuse("the copy on node %s cannot be left behind: %s", c.Node, why)
	}
	if len(s.Current) == 1 && s.IsCurrent(c.Node) {
		return refuse("the copy on node %s cannot be left behind: it is the only current copy of group %s", c.Node, f.Group.Name)
	}
	o := Outcome{Set: s.edit()}
	o.Set.Version++ // also if the node was out: a Current may be on its way
	o.leave(f.Group.Name, c.Node, Departure{At: f.At, Cause: Behind, Sentence: phrase.ShortenMiddle(c.Sentence, maxSentence)})
	return o
}

// leave takes a node out of Current, if it is in it.
func (o *Outcome) leave(group, node string, d Departure) {
	if !o.Set.IsCurrent(node) {
		return
	}
	o.Set.Current = without(o.Set.Current, node)
	put(&o.Set.Left, node, d)
	o.tell(EventStale, node, "the copy of group %s on node %s is no longer current%s", group, node, colon(d.Sentence))
}

func (s *Set) current(c *Current, from Sender, f Facts) Outcome {
	why := f.notJudge(from)
	switch {
	case why != "":
	case !f.Online:
		why = "group " + f.Group.Name + " is not ONLINE"
	case c.Version != s.Version:
		why = fmt.Sprintf("it was looked at under version %d, the newest is %d", c.Version, s.Version)
	case len(s.Current) == 0:
		why = "it is not known that the holder's own copy is current"
	case c.Node != from.Node && s.Standbys[c.Node].State != Running:
		// The primary may have looked at the connection of a standby that has since been stopped to be overwritten.
		why = "its standby does not run"
	}
	if why != "" {
		return refuse("the copy on node %s cannot become current: %s", c.Node, why)
	}
	o := Outcome{Set: s.edit()}
	w := o.Set
	w.Current, w.Kept, w.Partial = with(w.Current, c.Node), without(w.Kept, c.Node), without(w.Partial, c.Node)
	drop(&w.Left, c.Node)
	if !s.IsCurrent(c.Node) {
		o.tell(EventCurrent, c.Node, "the copy of group %s on node %s is current", f.Group.Name, c.Node)
	}
	return o
}

func (s *Set) overwrite(c *Overwrite, node string, f Facts) Outcome {
	group, why := f.Group.Name, ""
	switch {
	case s.IsCurrent(node):
		why = "it is current"
	case s.IsKept(node) && !c.Empty:
		why = "it may have writes that no other copy has. To give them up: clmgr discard copy " + group + " NODE=" + node
	case !f.Online || f.Doubted || f.Holder.Node == node || !s.IsCurrent(f.Holder.Node):
		why = "the group is not ONLINE on another node with a current copy"
	case f.Suspended:
		why = "the group is suspended"
	case s.Awaits(node):
		why = "its node has not said yet whether it knows of newer writes"
	}
	if why != "" {
		return refuse("the copy of group %s on node %s must not be overwritten: %s", group, node, why)
	}
	o := Outcome{Set: s.edit()}
	w := o.Set
	w.Version++ // what the holder has seen of this copy no longer counts
	w.Kept, w.Partial = without(w.Kept, node), with(w.Partial, node)
	w.setStandby(node, Standby{State: Starting, Sentence: "it is being copied from " + f.Holder.Node}, f.Stamp)
	if !s.IsPartial(node) {
		o.tell(EventOverwrite, node, "the copy of group %s on node %s is overwritten from node %s", group, node, f.Holder.Node)
	}
	return o
}

func (s *Set) keep(c *Keep, node string, f Facts) Outcome {
	if s.IsCurrent(node) {
		return refuse("the copy of group %s on node %s cannot be kept: it is current", f.Group.Name, node)
	}
	o := Outcome{Set: s.edit()}
	o.Set.Kept = with(s.Kept, node)
	if !s.IsKept(node) {
		o.tell(EventStandbyFailed, node, "the copy of group %s on node %s is kept%s", f.Group.Name, node, colon(phrase.ShortenMiddle(c.Sentence, maxSentence)))
	}
	return o
}

func (s *Set) setStandby(node string, r Standby, at Stamp) {
	put(&s.Standbys, node, r)
	put(&s.Reported, node, at)
}

func (s *Set) report(r Standby, from Sender, f Facts) Outcome {
	node := from.Node
	switch {
	case !slices.Contains([]StandbyState{Starting, Running, Stopped, Failed}, r.State):
		return refuse("a standby has no state %q", r.State)
	case f.Holder.Node == node && f.Holder.Incarnation == from.Incarnation:
		return refuse("node %s holds group %s, so it has no standby", node, f.Group.Name)
	case from.Applied != 0 && from.Applied < s.Reported[node].Index:
		return refuse("the report on the standby of group %s on node %s was overtaken", f.Group.Name, node)
	}
	r.Sentence = phrase.ShortenMiddle(r.Sentence, maxSentence)
	o := Outcome{Set: s.edit()}
	at := f.Stamp
	if s.Standbys[node].State == r.State {
		at.At = s.Reported[node].At
	}
	o.Set.setStandby(node, r, at)
	switch {
	case r.Partial && node != s.Chosen: // a source that was just formatted has nothing to be copied from
		o.Set.Partial = with(s.Partial, node)
	case r.Whole && !f.Online, r.State == Running && (s.IsCurrent(node) || !IsMirror(f.Resource)):
		// A mirror also runs before its copying has begun, and its holder may begin that at any time.
		o.Set.Partial = without(s.Partial, node)
	}
	if r.State == Failed && s.Standbys[node].State != Failed {
		o.tell(EventStandbyFailed, node, "the standby of group %s has failed on node %s%s", f.Group.Name, node, colon(r.Sentence))
	}
	return o
}

// CheckAttribute returns an error for a name or value that no Set accepts.
func CheckAttribute(name string, v *Value) error {
	if why := (*Set)(nil).Refuses(&Attribute{Name: name, Value: v}); why != "" {
		return errors.New(why)
	}
	return nil
}

// Refuses returns why the attribute cannot be stored, whoever sends it, or "" if it can.
func (s *Set) Refuses(a *Attribute) string {
	var have map[string]Value
	if s != nil {
		have = s.Attributes[a.Node]
	}
	_, known := have[a.Name]
	switch {
	case a.Name == "" || len(a.Name) > MaxName:
		return fmt.Sprintf("the name of an attribute has 1 to %d bytes", MaxName)
	case a.Value == nil:
	case len(a.Value.Text) > MaxValue:
		return fmt.Sprintf("the value of attribute %s is longer than %d bytes", a.Name, MaxValue)
	case !known && len(have) >= MaxAttributes:
		return fmt.Sprintf("attribute %s cannot be stored: node %s has %d already", a.Name, a.Node, len(have))
	}
	return ""
}

func (s *Set) attribute(a *Attribute, from Sender, f Facts) Outcome {
	switch why := s.Refuses(a); {
	case why != "":
		return refuse("%s", why)
	case !f.Group.Has(from.Node):
		return refuse("node %s is not in the list of group %s", from.Node, f.Group.Name)
	case from.Applied != 0 && from.Applied < s.Written[from.Node]:
		return refuse("attribute %s from node %s was overtaken", a.Name, from.Node)
	}
	w, values := s.edit(), maps.Clone(s.Attributes[a.Node])
	if a.Value == nil {
		delete(values, a.Name)
	} else {
		put(&values, a.Name, *a.Value)
	}
	w.setAttributes(a.Node, values)
	put(&w.Written, from.Node, f.Index)
	return Outcome{Set: w}
}

func (s *Set) setAttributes(node string, values map[string]Value) {
	put(&s.Attributes, node, values)
	if len(values) == 0 {
		drop(&s.Attributes, node)
	}
}

func (s *Set) source(c *Source, f Facts) Outcome {
	group, why := f.Group.Name, ""
	vouches := len(s.Current) == 0 && !c.Formatted && len(f.Held) == 1 && f.Holder.Node == c.Node
	switch {
	case len(f.Held) > 0 && !vouches:
		why = "node " + f.Held[0] + " holds the group, or may still hold it"
	case c.Version != s.Version:
		why = "the copies have changed in the meantime. Run the command again"
	case c.Formatted:
	case s.Version == 0 && IsMirror(f.Resource):
		why = "its disk is not formatted. To keep this node's data: clmgr format mirrored_disk " + f.Resource.Name + " FROM=" + c.Node
	case s.IsPartial(c.Node):
		why = "it is half copied"
	}
	if why != "" {
		return refuse("the copy on node %s cannot become the source of group %s: %s", c.Node, group, why)
	}
	return s.name(c.Node, c.Formatted, f)
}

// IsMirror reports whether the resource is a mirrored disk, whose first source is named by formatting it.
func IsMirror(r *cluster.Replicated) bool { return r.Class == "mirrored_disk" }

// Admits reports whether a group with the resource r, which may be nil, can be given to the node. A primary that is
// found running there when the cluster first takes over will be the first source.
func (s *Set) Admits(r *cluster.Replicated, node string, found bool) bool {
	return r == nil || s.IsUsable(node) || found && s.IsNew() && !IsMirror(r)
}

// FirstSource names the source of a new Set, for an operator who brings the group online on a node, or has it running
// there. Otherwise it changes nothing.
func (s *Set) FirstSource(node string, f Facts) Outcome {
	if f.Resource == nil || IsMirror(f.Resource) || !s.IsNew() || s.IsCurrent(node) || !f.Group.Has(node) || len(f.Held) > 0 {
		return Outcome{Set: s}
	}
	if s == nil {
		s = &Set{Of: f.Resource.Key}
	}
	o := s.name(node, false, f)
	o.Set.Version, o.Set.Left = 1, nil // it is still new, so a wrong choice can be corrected
	return o
}

// name makes one copy the only current one, and keeps the others.
func (s *Set) name(source string, formatted bool, f Facts) Outcome {
	o := Outcome{Set: s.edit()}
	w := o.Set
	o.tell(EventSource, source, "the copy on node %s is the source of group %s: named by %s", source, f.Group.Name, f.By)
	w.Kept, w.Unheard = nil, nil
	for _, node := range without(f.Group.Nodes, source) {
		o.leave(f.Group.Name, node, Departure{At: f.At, Cause: Overruled, Sentence: source + " was named as the source"})
		if !formatted && (!s.IsPartial(node) || s.IsKept(node) || s.IsCurrent(node)) {
			w.Kept = with(w.Kept, node)
		}
	}
	w.Version++
	w.Current, w.Partial, w.Chosen = []string{source}, without(w.Partial, source), source
	drop(&w.Left, source)
	if formatted {
		w.Left, w.Primary, w.Until = nil, "", time.Time{}
	}
	if len(f.Held) > 0 { // it is the primary already
		w.Chosen = ""
	}
	return o
}

func (s *Set) discard(node string, f Facts) Outcome {
	if !s.IsKept(node) {
		return Outcome{Set: s}
	}
	o := Outcome{Set: s.edit()}
	o.Set.Kept = without(s.Kept, node)
	o.tell(EventDiscard, node, "the copy of group %s on node %s may be overwritten: allowed by %s", f.Group.Name, node, f.By)
	return o
}

// with returns a sorted list that has the name, and leaves its argument alone.
func with(list []string, name string) []string {
	out := append(without(list, name), name)
	slices.Sort(out)
	return out
}

// without returns a new list that lacks the name. Empty lists and maps are nil, as they are after a snapshot.
func without(list []string, name string) (out []string) {
	for _, other := range list {
		if other != name {
			out = append(out, other)
		}
	}
	return out
}

func put[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}

func drop[V any](m *map[string]V, key string) {
	if delete(*m, key); len(*m) == 0 {
		*m = nil
	}
}

func colon(s string) string {
	if s == "" {
		return ""
	}
	return ": " + s
}
