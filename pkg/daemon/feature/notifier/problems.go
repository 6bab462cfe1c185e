package notifier

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Problems implements notify.Host.
func (n *Notices) Problems() (list []notify.Problem, known bool) {
	def, st := n.View().Definition, n.needs.Status()
	if def == nil || st.Severity == api.SeverityUnknown {
		return nil, false
	}
	screen := n.screenOf(def)
	for _, p := range st.Problems {
		if p.Severity == api.SeverityInfo || p.Code == problem.NotificationFailing.Code || p.Code == problem.NotificationRetried.Code {
			continue
		}
		x := notify.Problem{Key: strings.Join([]string{p.Code, p.Object, p.Node}, " "), Node: p.Node, Group: p.Group,
			Severity: cluster.Severity(strings.ToLower(string(p.Severity))), Sentence: screen.Message(strings.TrimSuffix(p.What+": "+p.Why, ": ")),
			Awaited: p.Code == problem.ServiceAwaited.Code || p.Code == problem.ParentDown.Code}
		switch p.Class {
		case "node":
			x.Node = p.Object
		case "resource_group":
			x.Group = p.Object
		}
		list = append(list, x)
	}
	return list, true
}
