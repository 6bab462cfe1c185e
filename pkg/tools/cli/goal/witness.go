package goal

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// serving returns the named nodes, or all, without the witnesses, which have no cluster services.
func serving(st *api.Status, names []string) []*api.Node {
	return slices.DeleteFunc(Chosen(st, names), func(n *api.Node) bool { return n.Witness })
}

// RefuseWitness returns an error if a start or stop of cluster services names a witness. verb is start or stop.
func RefuseWitness(st *api.Status, what, verb string, names []string) error {
	for _, name := range names {
		if n := st.Node(name); n != nil && n.Witness {
			return exit.FailAs(api.CodeRefused, "%s: nothing was done, because %s is a witness and has no cluster services. It votes whenever its daemon runs. "+
				"To %s the daemon, run on %s: systemctl %s %s", what, name, verb, name, verb, health.WitnessUnit(st))
		}
	}
	return nil
}

// missingWitnesses returns a clause for each witness whose vote is missing.
func missingWitnesses(st *api.Status) string {
	text := ""
	for i := range st.Nodes {
		switch n := &st.Nodes[i]; {
		case !n.Witness || n.State == api.NodeNormal:
		case n.Incarnation == 0:
			text += "; the witness " + n.Name + " has not joined yet, so its vote is missing"
		default:
			text += "; the witness " + n.Name + " does not answer, so its vote is missing"
		}
	}
	return text
}
