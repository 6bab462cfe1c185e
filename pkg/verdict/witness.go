package verdict

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// witnessDown is never worse than a warning, because a witness holds no group.
func witnessDown(j *judge) {
	j.eachNode(func(n *api.Node) {
		if !n.Witness || !absent(n) {
			return
		}
		what := "the witness " + n.Name + " does not answer"
		if q := &j.st.Cluster.Quorum; q.Spare() == 0 {
			what += ", so the failure of a node would now stop all groups"
		}
		j.add(api.Problem{Object: n.Name, What: what, Why: n.Reason, Since: n.Since, Command: "clmgr query node " + n.Name,
			Advice: fmt.Sprintf("Check that the machine, its network and its daemon (%s) work; it returns by itself, unless its journal asks for a repair. To see what is known about it", WitnessUnit(j.st))})
	})
}

// WitnessUnit returns the name of the systemd unit that runs a witness of the cluster.
func WitnessUnit(st *api.Status) string {
	return "holdfast-witness@" + api.WitnessInstance(st.Cluster.Name)
}

// witnessAlone comes before noQuorum, whose advice is useless here: a witness cannot continue alone.
func witnessAlone(j *judge) {
	c := &j.st.Cluster
	q := &c.Quorum
	if n := j.st.Node(c.LocalNode); n == nil || !n.Witness || !c.Stale() || len(q.RefusedBy) > 0 || len(q.Unheard) == 0 || q.Voters-len(q.Unheard) >= q.Needed {
		return
	}
	j.blind = true
	j.add(api.Problem{Object: c.Name, What: fmt.Sprintf("the witness %s has no connection to a quorum of the cluster", c.LocalNode),
		Why:    fmt.Sprintf("it gets no answer from %s, which may be running without it", join(q.Unheard)),
		Advice: "Check the network of " + c.LocalNode + ". To see the state of the cluster, run on another node", Command: "clmgr check -v"})
}

// witnesses returns the clause about the witnesses in a summary, or "" if there are none.
func witnesses(st *api.Status) string {
	all, up := 0, 0
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.Witness {
			if all++; n.State == api.NodeNormal {
				up++
			}
		}
	}
	switch {
	case all == 0:
		return ""
	case all > 1:
		return fmt.Sprintf(", %d of %d witnesses answer", up, all)
	case up == 1:
		return ", the witness answers"
	}
	return ", the witness does not answer"
}
