package cluster

import (
	"fmt"
	"slices"
	"strings"
)

// TwoNodeSentence is the refusal of two nodes that have no third vote.
var TwoNodeSentence = ThirdVotes("clmgr add node HOST WITNESS=true", "clmgr add repository") +
	". For a new cluster, give clmgr add cluster WITNESS=HOST or REPOSITORIES=PATH; in a cluster file, use witness: true or repositories"

// ThirdVotes explains why two nodes alone are refused, and names all remedies. witness is the command that adds a
// witness, and repository the one that adds a repository volume, up to the path.
func ThirdVotes(witness, repository string) string {
	if !strings.HasSuffix(repository, "=") {
		repository += " "
	}
	return "two nodes need a third vote, or neither can tell whether the other has failed or is only cut off; fence devices " +
		"are not enough, because one node alone has no majority to record that the other is off. " +
		"Use a witness on any small machine (" + witness + "), " +
		"a repository volume in a file on an NFS server (" + repository + "/mnt/nfs/vote), " +
		"or one on a shared disk of 64 MiB (" + repository + "/dev/disk/by-id/...). " +
		"None of them may live on the two nodes, and three or more nodes need none; see docs/guides/no-shared-disk.md"
}

// Undecided reports whether this is a cluster of two nodes without a third vote. One node with a witness is not: the
// node votes alone until a second one joins.
func (d *Definition) Undecided() bool {
	return len(d.Nodes) == 2 && len(d.ServingNodes()) == 2 && len(d.Repositories) == 0
}

// IsWitness reports whether the node of that name is a witness.
func (d *Definition) IsWitness(name string) bool {
	n := d.Node(name)
	return n != nil && n.Witness
}

// ServingNodes lists the names of the nodes that can hold groups, which are all but the witnesses.
func (d *Definition) ServingNodes() []string {
	var out []string
	for i := range d.Nodes {
		if !d.Nodes[i].Witness {
			out = append(out, d.Nodes[i].Name)
		}
	}
	return out
}

// witnesses checks that nothing is asked of a witness but its vote.
func (v topologyRules) witnesses() {
	if len(v.d.Nodes) > 0 && len(v.d.ServingNodes()) == 0 {
		v.add("nodes", "", "a cluster needs at least one node that is not a witness")
	}
	for i, n := range v.d.Nodes {
		if n.Witness && (n.Capacity != 0 || len(n.Interfaces) > 0) {
			v.add(fmt.Sprintf("nodes[%d].witness", i), "leave out capacity and interfaces", "a witness holds no group and no address of one")
		}
		if n.Witness && len(n.Addresses) > 0 && len(v.d.ServingNodes()) > 0 && !slices.ContainsFunc(v.d.Nodes, n.meets) {
			v.add(fmt.Sprintf("nodes[%d].addresses", i), "name one of their networks; the address may be in another subnet",
				"witness %s is on no network of the other nodes", n.Name)
		}
	}
	v.d.references(func(r reference) {
		if r.class != "node" {
			return
		}
		if n := v.node(*r.name); n != nil && n.Witness && !v.onlyAbout(r) {
			v.add(r.path(), "one of "+strings.Join(v.d.ServingNodes(), ", "),
				"%s is a witness, which only votes: it holds no group or address, runs no program and is never fenced", n.Name)
		}
	})
}

// meets reports whether the other node serves and shares a network with this one.
func (n *Node) meets(other Node) bool {
	for network := range n.Addresses {
		if !other.Witness && other.Addresses[network] != "" {
			return true
		}
	}
	return false
}

// onlyAbout reports whether a reference selects findings or events of a node, and gives it no work.
func (v topologyRules) onlyAbout(r reference) bool {
	return r.owner.class == "waiver" || r.owner.class == "method" && v.d.Methods[r.owner.index].Type == MethodNotify
}
