package state

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A group starts only on the data that last served. The log keeps the identity of each file system and volume group for
// as long as the definition has it, and a node compares it with its own disk before it writes there.
//
// No lease, proof or Acquire reads this. It can only make a start fail, so it cannot give a group two holders.

// Served is the identity of the data that a resource had when it last served.
type Served struct {
	ID string `json:"id"`
	// Accepted names the one node that may start on other data. That ends when the resource serves again anywhere.
	Accepted string `json:"accepted,omitempty"`
}

// Serves is a holder's report on the data that its group has now.
type Serves struct {
	Node        string            `json:"node"`
	Incarnation uint64            `json:"incarnation"`
	Group       string            `json:"group"`
	Generation  uint64            `json:"generation"`
	IDs         map[string]string `json:"ids"` // by the keys of cluster.Definition.DataOf
}

// AcceptData lets a group start on whatever data one node has.
type AcceptData struct {
	Group string `json:"group"`
	Node  string `json:"node"`
}

// Expected returns the identity that the node must find for a resource, or "" if any will do.
func (s *State) Expected(key, node string) string {
	if last := s.Served[key]; last.Accepted != node {
		return last.ID
	}
	return ""
}

func applyServes(t *tx, c *Serves) {
	if t.subject(c.Node, c.Incarnation, "the data of group "+c.Group) == nil {
		return
	}
	d, i := t.s.definition(c.Group), t.s.Instance(c.Group, c.Node)
	if d == nil || !i.Held || i.Generation != c.Generation {
		t.refuse("node %s does not hold group %s at generation %d", c.Node, c.Group, c.Generation)
		return
	}
	t.s.Served = copyMap(t.s.Served)
	for _, key := range t.s.Definition.DataOf(d) {
		if _, named := c.IDs[key]; named && t.s.Served[key].Accepted == c.Node {
			forgetRefusals(t, d)
		}
		switch id, named := c.IDs[key]; {
		case id != "":
			t.s.Served[key] = Served{ID: bounded(id)}
		case named && t.s.Served[key].Accepted == c.Node: // the new data has no identity
			delete(t.s.Served, key)
		}
	}
	dropIfEmpty(&t.s.Served)
}

// forgetRefusals lets the nodes be tried again that have compared their disks with the old data.
func forgetRefusals(t *tx, d *cluster.ResourceGroup) {
	for _, node := range d.Nodes {
		if m := t.s.Groups[d.Name].Marks[node]; m != nil && m.Kind == MarkAcquisition {
			t.unmark(d.Name, node)
		}
	}
}

func applyAcceptData(t *tx, c *AcceptData) {
	d := t.s.definition(c.Group)
	if d == nil {
		t.refuse("there is no group %s in the definition", c.Group)
		return
	}
	known := slices.DeleteFunc(t.s.Definition.DataOf(d), func(key string) bool { return t.s.Served[key].ID == "" })
	switch holder, i := t.s.Groups[c.Group].Holder(); {
	case !d.Has(c.Node):
		t.refuse("node %s is not in the list of group %s, which has %s", c.Node, c.Group, strings.Join(d.Nodes, ", "))
	case len(known) == 0:
		t.refuse("the cluster knows no file system or volume group that %s has served, so it refuses none. To see why the group does not start: "+
			"clmgr explain %[1]s", c.Group)
	case i != nil && holder != c.Node && i.State != Acquiring:
		t.refuse("group %s has its data on node %s. To give that data up, first run: clmgr offline resource_group %[1]s", c.Group, holder)
	default:
		t.s.Served = copyMap(t.s.Served)
		for _, key := range known {
			t.s.Served[key] = Served{ID: t.s.Served[key].ID, Accepted: c.Node}
		}
		t.event(EventExternalStateChange, c.Node, c.Group, "%s has accepted the data that node %s has for group %s", t.by(), c.Node, c.Group)
	}
}

// fitServed forgets the resources that the definition no longer has. One that only changes its group keeps its data.
func fitServed(t *tx, d *cluster.Definition) {
	if len(t.s.Served) == 0 {
		return
	}
	defined := map[string]bool{}
	for i := range d.FileSystems {
		defined[d.FileSystems[i].DataKey()] = true
	}
	for i := range d.VolumeGroups {
		defined[cluster.VolumeGroupKey(d.VolumeGroups[i].Name)] = true
	}
	t.s.Served = maps.Clone(t.s.Served)
	maps.DeleteFunc(t.s.Served, func(key string, _ Served) bool { return !defined[key] })
	dropIfEmpty(&t.s.Served)
}

// dropIfEmpty keeps a state equal to what its snapshot decodes to.
func dropIfEmpty(m *map[string]Served) {
	if len(*m) == 0 {
		*m = nil
	}
}
