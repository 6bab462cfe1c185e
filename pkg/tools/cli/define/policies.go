package define

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// tellDefaultPolicies explains the policies that PowerHA's dialect has chosen, because they surprise people who
// come from elsewhere. They go to standard error, because scripts read the standard output.
func tellDefaultPolicies(s *session.Session, class *attribute.Class, g *cluster.ResourceGroup) {
	meanings := map[string]string{
		"OHN":   fmt.Sprintf("when the cluster starts, it waits for its home node %s (STARTUP=OFAN takes any node that is up)", g.Nodes[0]),
		"OFAN":  "when the cluster starts, it takes the first node that can run it",
		"FNPN":  "when its node fails, it moves to the next node in NODES",
		"BO":    "when a node fails, it stops only there",
		"FBHPN": "when a node earlier in NODES returns, it moves back there, which interrupts it (FALLBACK=NFB stays)",
		"NFB":   "it does not move back when a node returns",
	}
	for _, a := range assignments("STARTUP", string(g.Startup), "FALLOVER", string(g.Fallover), "FALLBACK", string(g.Fallback)) {
		if !isSet(class, s.Set, a.Attribute) {
			s.Notice("%s has the default %s=%s: %s", g.Name, a.Attribute, a.Value, meanings[a.Value])
		}
	}
}
