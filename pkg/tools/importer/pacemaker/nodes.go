package pacemaker

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A nodeSet has a bit for each node of a nodeList.
type nodeSet uint32

func only(node int) nodeSet                 { return 1 << node }
func (s nodeSet) has(node int) bool         { return s&only(node) != 0 }
func (s nodeSet) covers(o nodeSet) bool     { return s&o == o }
func (s nodeSet) count() int                { return bits.OnesCount32(uint32(s)) }
func (s nodeSet) without(o nodeSet) nodeSet { return s &^ o }

func (s nodeSet) list() []int {
	var nodes []int
	for ; s != 0; s &= s - 1 {
		nodes = append(nodes, bits.TrailingZeros32(uint32(s)))
	}
	return nodes
}

// A nodeList has the nodes that can run resources, in the order of the definition's nodes.
type nodeList struct {
	b        *importer.Builder
	log      *translationLog
	corosync *corosyncFile

	source []*cib.Node
	names  []string // ours
}

// choose makes the cluster's nodes from those that the CIB lists or mentions, and those of corosync.conf.
func (l *nodeList) choose(listed []*cib.Node, mentioned []string) []*cib.Node {
	for _, n := range listed {
		switch {
		case n.Type == "remote":
			l.log.refused(n.Element, noRemoteNodes)
		case n.Type == "ping":
			l.log.leftOut(n.Element, "it is only a target for pings, not a node")
		case l.index(n.Name) >= 0:
			l.log.leftOut(n.Element, "another entry has the same node")
		case !l.add(n):
			l.log.refused(n.Element, "a cluster has at most %d nodes", cluster.MaxNodes)
		}
	}
	for _, n := range l.corosync.nodes {
		if l.find(n) < 0 && n.name() != "" && (len(listed) == 0 || n.settings["name"] != nil) {
			l.add(&cib.Node{Name: n.name()})
		}
	}
	if len(l.source) == 0 {
		l.assume(mentioned)
	}
	l.corosync.addNetworks(l)
	return l.source
}

func (l *nodeList) add(n *cib.Node) bool {
	if len(l.source) == cluster.MaxNodes {
		return false
	}
	name := l.b.Name("node", n.Name)
	l.source, l.names = append(l.source, n), append(l.names, name)
	l.b.Def.Nodes = append(l.b.Def.Nodes, cluster.Node{Name: name})
	l.log.translated(n.Element, importer.Object{Class: "node", Name: name})
	return true
}

// assume makes up the nodes of a CIB that no cluster has run yet.
func (l *nodeList) assume(mentioned []string) {
	l.b.Note("The CIB lists no nodes, so the file has those that its constraints name, or two marked places. " +
		"Check them, or import with corosync.conf")
	for _, name := range mentioned {
		if l.index(name) < 0 {
			l.add(&cib.Node{Name: name})
		}
	}
	if len(l.source) >= 2 {
		return
	}
	for number, missing := 1, 2; missing > 0; number++ {
		name := fmt.Sprint("node", number)
		if l.index(name) >= 0 {
			continue
		}
		l.add(&cib.Node{Name: name})
		marked := l.b.FillIn(importer.Object{Class: "node", Name: name}, name, "its name, in all places")
		last := len(l.names) - 1
		l.names[last], l.b.Def.Nodes[last].Name = marked, marked
		missing--
	}
}

// index returns the position of a node, or -1. Pacemaker ignores the case of names.
func (l *nodeList) index(name string) int {
	return slices.IndexFunc(l.source, func(n *cib.Node) bool { return strings.EqualFold(n.Name, name) })
}

// find returns the position of a node of corosync.conf, or -1.
func (l *nodeList) find(n *corosyncNode) int {
	short := func(name string) string { host, _, _ := strings.Cut(name, "."); return strings.ToLower(host) }
	for _, same := range []func(*cib.Node) bool{
		func(c *cib.Node) bool { return strings.EqualFold(c.Name, n.name()) },
		func(c *cib.Node) bool { return c.ID != "" && c.ID == n.value("nodeid") },
		func(c *cib.Node) bool { return !isAddress(n.name()) && short(c.Name) == short(n.name()) },
	} {
		if i := slices.IndexFunc(l.source, same); i >= 0 {
			return i
		}
	}
	return -1
}

func (l *nodeList) all() nodeSet { return nodeSet(uint64(1)<<len(l.source) - 1) }

func (l *nodeList) namesOf(nodes []int) []string {
	var names []string
	for _, n := range nodes {
		names = append(names, l.names[n])
	}
	return names
}

func (l *nodeList) say(s nodeSet) string { return strings.Join(l.namesOf(s.list()), ", ") }

// translateAttributes accounts for the nodes' attributes. Utilization is left to the groups' weights.
func (l *nodeList) translateAttributes(c *cib.Config) {
	for i, n := range l.source {
		into := importer.Object{Class: "node", Name: l.names[i]}
		for name, v := range n.Attributes {
			switch on := cib.ParseBool(v.Text, false); {
			case name == "standby" && on:
				l.log.changed(v.From, into, "%s%s takes groups. To keep it empty: clmgr offline node %[2]s MANAGE=move", isState, l.names[i])
			case name == "maintenance" && on:
				l.log.changed(v.From, into, "%sHoldfast manages %s", isState, l.names[i])
			case name == "standby" || name == "maintenance":
				l.log.translated(v.From, into)
			case c.Fixed(name):
				l.log.changed(v.From, into, "nodes have no attributes; the rules that use it are worked into the groups' lists of nodes")
			default:
				l.log.changed(v.From, into, "left out, because it is the state of an agent")
			}
		}
	}
}
