package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func turnProblem(t *api.Turn) problem.Cause {
	return problem.TurnTaken.New().On(t.Node).With("owner", t.Owner).With("since", stamp(&t.Since))
}

func turnTaken(j *judge) {
	if t := j.st.Cluster.Turn; t != nil {
		j.add(turnProblem(t))
	}
}

// respectTurn withholds the advice to start a node that somebody is working on. Groups could move there just before its reboot.
func respectTurn(st *api.Status, problems []api.Problem) {
	t := st.Cluster.Turn
	for i := 0; t != nil && i < len(problems); i++ {
		p := &problems[i]
		if r, ok := AdvisedRequest(p.Command); ok && r.Op == api.OpStart && slices.Contains(r.Nodes, t.Node) {
			p.Advice = "Wait, because " + t.Owner + " has the turn for the maintenance of " + t.Node + ". If that work is over, begin with this"
			p.Command, p.Risky = turnProblem(t).Command(), true
		}
	}
}
