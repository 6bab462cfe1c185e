package pacemaker

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A corosyncFile is what corosync.conf adds to the CIB. Without the file it is empty.
type corosyncFile struct {
	b        *importer.Builder
	name     string
	settings []*setting
	nodes    []*corosyncNode
}

// A setting is a line of corosync.conf, with its outcome once a rule has dealt with it.
type setting struct {
	corosyncSetting
	verdict
}

func (s *setting) became(outcome importer.Outcome, into importer.Object, text string) {
	s.verdict = verdict{outcome, into, []string{text}}
}

type corosyncNode struct{ settings map[string]*setting }

func (n *corosyncNode) value(key string) string {
	if s := n.settings[key]; s != nil {
		return s.Value
	}
	return ""
}

func (n *corosyncNode) name() string { return cmp.Or(n.value("name"), n.value("ring0_addr")) }

func isAddress(text string) bool {
	a, err := netip.ParseAddr(text)
	return err == nil && a.Zone() == "" && a.IsGlobalUnicast()
}

func readCorosync(b *importer.Builder, in *importer.Input) (*corosyncFile, error) {
	f := &corosyncFile{b: b}
	if in == nil {
		return f, nil
	}
	lines, err := parseCorosync(in.Text)
	if err != nil {
		return nil, err
	}
	f.name = in.Name
	section := 0
	for _, line := range lines {
		s := &setting{corosyncSetting: line}
		f.settings = append(f.settings, s)
		key, ofNode := strings.CutPrefix(s.Path, "nodelist.node.")
		if !ofNode {
			continue
		}
		if s.Section != section {
			section, f.nodes = s.Section, append(f.nodes, &corosyncNode{map[string]*setting{}})
		}
		f.nodes[len(f.nodes)-1].settings[key] = s
	}
	return f, nil
}

func (f *corosyncFile) find(path string) *setting {
	if i := slices.IndexFunc(f.settings, func(s *setting) bool { return s.Path == path }); i >= 0 {
		return f.settings[i]
	}
	return nil
}

// rings is how many links Corosync can have.
const rings = 8

// addNetworks makes a network of each link, with the nodes' addresses.
func (f *corosyncFile) addNetworks(l *nodeList) {
	d := f.b.Def
	for ring := range rings {
		key := fmt.Sprintf("ring%d_addr", ring)
		known := slices.ContainsFunc(f.nodes, func(n *corosyncNode) bool { return isAddress(n.value(key)) })
		network := ""
		for _, n := range f.nodes {
			s, i := n.settings[key], l.find(n)
			if s == nil || i < 0 {
				continue
			}
			node := importer.Object{Class: "node", Name: l.names[i]}
			if ring == 0 && !known {
				s.became(importer.Changed, node, "it is a name, but Holdfast needs the address. If it is not on the network of the "+
					"service addresses, add a network for it")
				continue
			}
			if network == "" {
				network = f.b.NewName("network", fmt.Sprint("ring", ring))
				d.Networks = append(d.Networks, cluster.Network{Name: network})
			}
			address := s.Value
			if !isAddress(address) || hasAddress(d, address) {
				address = f.b.FillIn(node, fmt.Sprintf("198.19.%d.%d", ring, i+1), "its address for %s, on network %s", s.Value, network)
			}
			if d.Nodes[i].Addresses == nil {
				d.Nodes[i].Addresses = map[string]string{}
			}
			d.Nodes[i].Addresses[network] = address
			s.became(importer.Translated, node, "")
		}
	}
	for _, n := range f.nodes {
		for key, s := range n.settings {
			switch i := l.find(n); {
			case i < 0:
				s.became(importer.Refused, nothing, "the CIB has no such node")
			case key == "name" || key == "nodeid":
				s.became(importer.Translated, importer.Object{Class: "node", Name: l.names[i]}, "")
			}
		}
	}
}

func hasAddress(d *cluster.Definition, address string) bool {
	for _, n := range d.Nodes {
		for _, own := range n.Addresses {
			if own == address {
				return true
			}
		}
	}
	return false
}

// addWitness puts a witness where the quorum device is. The definition must have a network.
func (f *corosyncFile) addWitness() {
	s, d := f.find("quorum.device.net.host"), f.b.Def
	if s == nil || len(d.Nodes) == cluster.MaxNodes {
		return
	}
	wish, _, _ := strings.Cut(s.Value, ".")
	if isAddress(s.Value) {
		wish = "witness"
	}
	witness := cluster.Node{Name: f.b.NewName("node", wish), Witness: true}
	if isAddress(s.Value) && !hasAddress(d, s.Value) {
		witness.Addresses = map[string]string{d.Networks[0].Name: s.Value}
	}
	d.Nodes = append(d.Nodes, witness)
	s.became(importer.Changed, importer.Object{Class: "node", Name: witness.Name},
		"the quorum device becomes a witness, so install Holdfast there; see docs/tasks/witness.md")
}

// The tolerance of the default profile, and the longest that can be set.
const (
	usualTolerance = 5 * time.Second
	maxTolerance   = 10 * time.Minute
)

// keepPatience keeps a token timeout that was raised to ride out pauses, as the guides of clouds demand.
func (f *corosyncFile) keepPatience(into importer.Object) {
	s := f.find("totem.token")
	if s == nil {
		return
	}
	milliseconds, _ := strconv.ParseInt(s.Value, 10, 32)
	token := time.Duration(milliseconds) * time.Millisecond
	if token <= usualTolerance {
		s.became(importer.Changed, into, "Holdfast's default tolerance of 5s applies; see docs/reference/timing.md")
		return
	}
	f.b.Def.Settings.Tolerance = min(token, maxTolerance)
	s.became(importer.Changed, into, "it becomes the tolerance; see docs/reference/timing.md")
}

func (f *corosyncFile) report() {
	for _, s := range f.settings {
		section, _, _ := strings.Cut(s.Path, ".")
		switch {
		case s.outcome != "":
		case s.Path == "quorum.two_node" && s.Value != "0":
			s.became(importer.Changed, nothing, "two nodes need a third vote; see docs/guides/two-nodes.md")
		case section == "quorum" || s.Path == "nodelist.node.quorum_votes":
			s.became(importer.Changed, nothing, "each node has one vote, and the majority decides")
		case slices.Contains(strings.Fields("totem nodelist logging system resources service amf aisexec uidgid qb nozzle event compatibility"), section):
			s.became(importer.Changed, nothing, "left out, because Holdfast does not use Corosync")
		default:
			s.became(importer.Refused, nothing, "Holdfast does not know this setting")
		}
		record(f.b, importer.Element{Kind: "setting", ID: s.Path, File: f.name, Line: s.Line}, s.outcome, s.into, s.texts[0])
	}
}
