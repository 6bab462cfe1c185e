package health

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// witnessDown is never worse than a warning, because a witness holds no group.
func witnessDown(j *judge) {
	j.eachNode(func(n *api.Node) {
		if !n.Witness || !absent(n) {
			return
		}
		kind := problem.WitnessDown
		if j.st.Cluster.Quorum.Spare() == 0 {
			kind = problem.LastSpareVoteDown
		}
		j.add(kind.About(n.Name).With("unit", WitnessUnit(j.st)).Because(n.Reason)).Since = n.Since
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
	j.add(j.ofCluster(problem.WitnessAlone).With("nodes", join(q.Unheard)))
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
