package keepalived

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

const maxNodes = cluster.MaxNodes

// A translation is one import.
type translation struct {
	reporter
	nodes      []*node
	networks   map[link]string
	conditions map[string]string // the names of those that were made, by their content
	examples   int               // how many example addresses were used
}

// Import translates the files of a cluster's nodes. It also reads the files that they include. An error means that the
// files cannot be used at all.
func Import(files []importer.Input) (*importer.Result, error) {
	t := &translation{Builder: importer.New("keepalived"), seen: map[importer.Finding]bool{},
		networks: map[link]string{}, conditions: map[string]string{}}
	var err error
	if t.nodes, err = readNodes(files); err != nil {
		return nil, err
	}
	for _, n := range t.nodes {
		if err := n.check(); err != nil {
			return nil, err
		}
	}
	t.nameNodes()
	routers := t.matchInstances()
	for _, r := range routers {
		t.connect(r)
	}
	t.assumePeer()
	groups := t.formGroups(routers)
	for _, g := range groups {
		t.translateGroup(g)
	}
	t.mail(groups)
	for _, n := range t.nodes {
		t.Def.Nodes = append(t.Def.Nodes, cluster.Node{Name: n.name, Addresses: n.addresses})
		if !n.assumed() {
			t.translateRest(n, groups)
		}
	}
	return t.Finish()
}

// check refuses a file that is no configuration of keepalived, or too large a one.
func (n *node) check() error {
	instances := len(n.root.all("vrrp_instance"))
	if instances > cluster.MaxObjects {
		return fmt.Errorf("%s has %d instances, but a cluster has at most %d groups", n.root.file, instances, cluster.MaxObjects)
	}
	if instances == 0 && n.host == "" && !n.incomplete && n.root.last("virtual_server") == nil {
		return fmt.Errorf("%s has no vrrp_instance; name the node's keepalived.conf, which is usually in %s", n.root.file, configDir)
	}
	return nil
}

// translateRest handles what a node's file has outside its instances.
func (t *translation) translateRest(n *node, groups []*group) {
	t.staticAddresses(n)
	t.balancers(n, groups)
	for _, block := range append(n.root.all("global_defs"), n.root) {
		for _, s := range block.all("net_namespace") {
			for _, g := range groups {
				t.of(g.name).refuse(s, "Holdfast manages only the network namespace in which its daemon runs")
			}
		}
	}
	for _, s := range n.root.all("global_defs") {
		s.reported = true
		t.outcome(s.last("script_user"), importer.Object{})
		t.rest(s, globalVerdicts)
	}
	for _, s := range n.root.all("vrrp_script", "vrrp_track_process", "track_file", "vrrp_track_file") {
		if !s.reported {
			t.dropped(s, noEffect+"no instance tracks it")
		}
	}
	t.rest(n.root, topVerdicts)
}
