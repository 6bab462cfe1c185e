package verify

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The checks of applications that agents and systemd run. Each node evaluates them itself, because it also runs them
// between verifications.
const (
	CheckAgentWorks   = "V1210"
	CheckUnitDisabled = "V1211"
	CheckUnitWatched  = "V1212"
)

// An AgentFinding is a problem that a node found with an application's agent or unit.
type AgentFinding struct {
	Check       string `json:"check"`
	Application string `json:"application"`
	Saw         string `json:"saw"`
	Fix         string `json:"fix,omitempty"`
	Doubtful    bool   `json:"doubtful,omitempty"` // the application may start all the same
	Routes      bool   `json:"routes,omitempty"`   // Application names the address that the agent routes
}

var agentChecks = append([]Check{
	{ID: CheckAgentWorks, Severity: api.SeverityError, Title: "every node of the group can run its agents and units", run: checkAgents, Needs: []string{"applications"},
		Why: "the group cannot start on this node", Fix: "repair the cause that the finding names"},
	{ID: CheckUnitDisabled, Severity: api.SeverityWarning, Title: "only the cluster starts its units", run: checkAgents,
		Why: "the application would run on two nodes until the cluster stops one of them", Fix: "disable the unit on this node"},
	{ID: CheckUnitWatched, Severity: api.SeverityWarning, Title: "systemd watches a process of each unit", run: checkAgents,
		Why: "if the application fails, it is neither restarted nor moved", Fix: "use the unit that runs the service, or add a monitor"},
}, slices.Concat(evidenceChecks, promotableChecks)...)

func checkAgents(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, a := range f.Agents {
			if a.Check != h.check.ID {
				continue
			}
			class := "application_controller "
			if a.Routes {
				class = "service_ip "
			}
			hit := h.add(n.Name, class+a.Application, "%s", a.Saw).fixed(a.Fix)
			if a.Doubtful {
				hit.as(api.SeverityWarning).Why = "the start may fail"
			}
		}
	})
}
