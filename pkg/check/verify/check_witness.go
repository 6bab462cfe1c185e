package verify

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/siteloss"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var thirdVoteChecks = []Check{
	{ID: "V1804", Severity: api.SeverityWarning, Title: "a witness has a machine of its own", run: checkWitnessMachine,
		Why: "when that machine fails, two votes are lost at once, and no other node may take its groups over",
		Fix: "run the witness on a machine that is no node of this cluster, and no guest or container of one"},
	{ID: "V1805", Severity: api.SeverityWarning, Title: "each node reaches the witness directly", run: checkWitnessPath, witnesses: true,
		Why: "when the node in between fails, the other one loses the witness too, and may not take the groups over",
		Fix: "give the witness an address in a network of all nodes, with a route that passes through none of them"},
	{ID: "V1806", Severity: api.SeverityWarning, Title: "a witness adds safety", run: checkWitnessUseful,
		Why: "the cluster survives no more failures at once with it, and one more machine has the cluster's keys",
		Fix: "remove it with clmgr delete node NAME"},
	{ID: "V1807", Severity: api.SeverityError, Title: "no node serves the repository file", run: checkRepositoryServer, Needs: []string{"servers"},
		Why: "when that node fails, the third vote is lost with it, and the other node may not take its groups over",
		Fix: "put the file on a server outside the cluster, or use a witness"},
}

func (in *Input) isWitness(node string) bool {
	return in.Definition != nil && in.Definition.IsWitness(node)
}

// withoutWitnesses returns the input without the facts of witnesses. Most checks ask whether a node could run groups.
func (in *Input) withoutWitnesses() *Input {
	out := *in
	out.Nodes = maps.Clone(in.Nodes)
	maps.DeleteFunc(out.Nodes, func(node string, _ *Facts) bool { return in.isWitness(node) })
	return &out
}

func (in *Input) eachWitness(f func(w *cluster.Node)) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.Nodes {
		if n := &in.Definition.Nodes[i]; n.Witness {
			f(n)
		}
	}
}

// checkWitnessMachine compares boot IDs, which containers share with their host. A virtual machine has its own, so it
// is not found.
func checkWitnessMachine(in *Input, h *hits) {
	in.eachWitness(func(w *cluster.Node) {
		for _, node := range in.Definition.ServingNodes() {
			if boot := in.Boots[w.Name]; boot != "" && boot == in.Boots[node] {
				h.add(w.Name, "node "+w.Name, "it runs on the same kernel as node %s", node)
			}
		}
	})
}

func checkWitnessPath(in *Input, h *hits) {
	in.eachWitness(func(w *cluster.Node) {
		for _, node := range in.Definition.ServingNodes() {
			own := in.Definition.Node(node).Addresses
			common := slices.DeleteFunc(slices.Sorted(maps.Keys(w.Addresses)), func(network string) bool { return own[network] == "" })
			if len(common) == 0 {
				h.add(w.Name, "node "+node, "the witness has no network in common with node %s", node)
				continue
			}
			var between []string
			for _, network := range common {
				if router := in.routerBetween(w.Name, node, network); router != "" {
					between = append(between, router)
				}
			}
			if len(between) == len(common) && len(slices.Compact(between)) == 1 {
				h.add(w.Name, "node "+node, "the route between the witness and node %s passes through node %s", node, between[0])
			}
		}
	})
}

// routerBetween returns the third node that is the next hop from one of two members to the other, if there is one.
func (in *Input) routerBetween(a, b, network string) string {
	for _, ends := range [][2]string{{a, b}, {b, a}} {
		f := in.Nodes[ends[0]]
		if f == nil {
			continue
		}
		for _, r := range f.Reach {
			via, err := netip.ParseAddr(r.Via)
			if err != nil || r.Node != ends[1] || r.Network != network {
				continue
			}
			for _, node := range in.holdersOf(via) {
				if node != a && node != b {
					return node
				}
			}
		}
	}
	return ""
}

// checkWitnessUseful relies on a cluster having one, three or five votes, which nodes get before witnesses.
func checkWitnessUseful(in *Input, h *hits) {
	var earlier []string
	in.eachWitness(func(w *cluster.Node) {
		nodes := len(in.Definition.ServingNodes())
		if len(in.Definition.Sites) > 0 && slices.Contains(siteloss.PlannedVoters(in.Definition), siteloss.Voter{Name: w.Name, Answers: true}) {
			earlier = append(earlier, w.Name)
			return
		}
		switch nodes {
		case 2, 4:
			if len(earlier) > 0 {
				h.add(w.Name, "node "+w.Name, "only one witness votes at a time, so it and %s add only one vote together", strings.Join(earlier, " and ")).
					as(api.SeverityInfo)
			}
			earlier = append(earlier, w.Name)
		case 0, 1:
			h.add(w.Name, "node "+w.Name, "only one node can run groups, so nothing can fail over")
		default:
			h.add(w.Name, "node "+w.Name, "%d nodes need no further vote, so it has none, and only stands by for that of a dead node", nodes).
				as(api.SeverityInfo)
		}
	})
}

// checkRepositoryServer looks at the server's address in each node's mount table.
func checkRepositoryServer(in *Input, h *hits) {
	if in.Definition == nil || len(in.Definition.ServingNodes()) != 2 { // more nodes have their own third vote
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Servers)) {
			server, err := netip.ParseAddr(f.Servers[name])
			if err != nil {
				continue
			}
			on := in.holdersOf(server)
			if server.IsLoopback() {
				on = []string{n.Name}
			}
			if len(on) > 0 {
				h.add(n.Name, "repository "+name, "it is mounted from %s, an address of node %s", server, strings.Join(on, " and "))
			}
		}
	})
}
