package verify

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The nodes evaluate these checks all the time. A verification lists what they have found.
const (
	CheckServiceAnswers = problem.CheckServiceAnswers
	CheckLikeHolder     = problem.CheckLikeHolder
	CheckOwnStorage     = "V1215"
)

// An EvidenceFinding is something that a node has seen of a running group.
type EvidenceFinding struct {
	Check  string `json:"check"`
	Object string `json:"object"`
	Saw    string `json:"saw"`
	// Accepted means that it is no warning: a person has accepted it, or it has always been there.
	Accepted bool `json:"accepted,omitempty"`
}

var evidenceChecks = []Check{
	{ID: CheckServiceAnswers, Severity: api.SeverityWarning, Title: "running services answer on their ports", run: checkEvidence,
		Why: "clients may get no answer", Fix: "check the application and the firewall; clmgr check -vv shows what was seen"},
	{ID: CheckLikeHolder, Severity: api.SeverityWarning, Title: "standbys have what the running groups use", run: checkEvidence,
		Why: "a takeover may fail, or give clients another service", Fix: "make this node like the holder; clmgr check -v shows how"},
	{ID: CheckOwnStorage, Severity: api.SeverityWarning, Title: "running groups have their data on their own disks, fit for a start", run: checkEvidence,
		Why: "a takeover may fail, or lose data", Fix: "repair it on this node, and copy no data to a standby; clmgr check -v shows how"},
}

func checkEvidence(in *Input, h *hits) {
	if !in.Active {
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, e := range f.Evidence {
			if e.Check != h.check.ID {
				continue
			}
			if hit := h.add(n.Name, e.Object, "%s", e.Saw); e.Accepted {
				hit.as(api.SeverityInfo)
			}
		}
	})
}
