package verify

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var exportChecks = []Check{
	{ID: problem.CheckLocksMove, Severity: api.SeverityWarning, Title: "NFSv4 locks move with their group", run: checkRisks,
		Why: "programs that hold a lock get an error after a move", Fix: "set the group's NFS_STATE"},
	{ID: problem.CheckExportClients, Severity: api.SeverityWarning, Title: "each export names its clients", run: checkRisks,
		Why: "any machine that reaches the address can use its files", Fix: "set its CLIENTS"},
}

// checkRisks reports those risky settings of the definition that belong to the check.
func checkRisks(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for _, r := range in.Definition.Risks(in.Status != nil && in.Status.Cluster.OnAIX) {
		if r.Check == h.check.ID {
			h.add("", r.Object, "%s", r.Cause.Error()).fixed(r.Cause.Command())
		}
	}
}
