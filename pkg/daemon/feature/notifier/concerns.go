package notifier

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// concernsOf reports failing notifications. They raise no event, which would be one more failing notification.
func concernsOf(failures []notify.Failure) []concern.Concern {
	var out []concern.Concern
	for _, f := range failures {
		c := problem.NotificationFailing.About(f.Method).Because(f.Why)
		if f.Contact != "" {
			c = c.With("to", " to "+f.Contact)
		}
		if f.Retried {
			c.Kind = problem.NotificationRetried
		}
		out = append(out, concern.Of(c))
	}
	return out
}
