package testtool

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// What tests leave alone: witnesses, and groups whose conditions fail on all other nodes.

// notOnWitness is the refusal of a test that names a witness.
func notOnWitness(name string) error {
	return fmt.Errorf("%s is a witness, so it has no groups, cluster services or deadman to test. To try its loss, stop its daemon", name)
}

func isWitness(st *api.Status, name string) bool {
	n := st.Node(name)
	return n != nil && n.Witness
}

// servingNames lists the nodes that are not witnesses.
func servingNames(st *api.Status) []string {
	var out []string
	for _, n := range st.ServingNodes() {
		out = append(out, n.Name)
	}
	return out
}

// servingResults returns the answers of the nodes that are not witnesses.
func servingResults(st *api.Status, op *api.RemoteOperation) []api.RemoteResult {
	return slices.DeleteFunc(op.Nodes, func(x api.RemoteResult) bool { return isWitness(st, x.Node) })
}

// standbyOf returns the first running node that could take the group, or else the conditions and copies that bar them.
func standbyOf(st *api.Status, g *api.Group) (node string, failures []string) {
	for _, n := range g.Nodes {
		if x := st.Node(n); x == nil || x.State != api.NodeNormal || slices.Contains(g.OnlineOn(), n) {
			continue
		}
		if why := behind(st, g, n); why != "" {
			failures = append(failures, why)
			continue
		}
		failing := st.Failing(g, n)
		if len(failing) == 0 {
			return n, nil
		}
		for _, c := range failing {
			failures = append(failures, "condition "+c.Name+" fails on "+n)
		}
	}
	return "", failures
}

// mayTakeAway refuses to take a node away from a group that would go to a node where it cannot serve, or stay offline.
func mayTakeAway(st *api.Status, node string) error {
	for i := range st.Groups {
		g := &st.Groups[i]
		if _, failures := standbyOf(st, g); len(failures) > 0 && slices.Contains(g.OnlineOn(), node) {
			more := "clmgr query condition"
			if g.Copies != nil {
				more = "clmgr explain " + g.Name
			}
			return exit.Fail(exit.Failed, "%s was left alone, because no other node is ready for %s: %s. See %s", node, g.Name,
				strings.Join(failures, "; "), more)
		}
	}
	return nil
}
