package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// OwnTroubles is the source of the concerns that repeat a node's Local for the other nodes. The node itself shows them
// as warnings and as states of its resources.
const OwnTroubles = "node"

// problems converts concerns into the problems that the status of node self shows.
func problems(list []concern.Raised, self string) []api.Problem {
	var out []api.Problem
	for i := range list {
		c := &list[i]
		if c.Source == OwnTroubles && c.Node == self {
			continue
		}
		p := api.Problem{Code: c.Code, Severity: api.SeverityWarning, Class: cmp.Or(c.Class, "cluster"), Object: c.Object, Group: c.Group, Node: c.Node,
			What: c.What, Why: c.Why, Advice: c.Advice, Command: c.Command, Since: unset.TimeOrNil(c.Since)}
		if c.Critical {
			p.Severity = api.SeverityError
		}
		if c.Informs() {
			p.Severity = api.SeverityInfo
		} else if !strings.Contains(p.What, c.Node) { // it is read on other nodes too
			p.What += " (reported by " + c.Node + ")"
		}
		out = append(out, p)
	}
	return out
}

// staleCause returns the concern of node self that explains why its status is stale, if it has one.
func staleCause(list []concern.Raised, self string) []api.Problem {
	for i := range list {
		if list[i].Node == self && (list[i].Code == health.DeadmanGone || list[i].Code == problem.StopUnconfirmed.Code) {
			return problems(list[i:i+1], "")
		}
	}
	return nil
}

// ownBlockedStart returns this node's concern about its deadman, if a start waits for that. Otherwise it is only a warning.
func ownBlockedStart(s *api.Status, list []concern.Raised) []api.Problem {
	self := s.Cluster.LocalNode
	at := slices.IndexFunc(list, func(c concern.Raised) bool { return c.Node == self && c.Code == health.DeadmanGone })
	if at < 0 || !slices.ContainsFunc(s.Pending, func(p api.PendingStep) bool { return p.Node == self && p.Op == "acquire" }) {
		return nil
	}
	return problems(list[at:at+1], "")
}

// unwatched keeps such applications from being shown as monitored.
func unwatched(s *api.Status) {
	for _, c := range s.Concerns {
		if c.Code != problem.NotMonitored.Code {
			continue
		}
		for i := range s.Groups {
			for k := range s.Groups[i].Applications {
				if a := &s.Groups[i].Applications[k]; a.Name == c.Object && a.Node == c.Node && a.State == api.AppMonitored {
					a.State, a.Reason = api.AppNotMonitored, c.Why
				}
			}
		}
	}
}
