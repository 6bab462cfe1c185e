package notices

import (
	"github.com/holdfast-ha/holdfast/pkg/notify"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// concernsOf reports failing notifications. They raise no event, which would be one more failing notification.
func concernsOf(failures []notify.Failure) []concern.Concern {
	var out []concern.Concern
	for _, f := range failures {
		c := concern.Concern{Code: "notification_failing", Class: "method", Object: f.Method, Quiet: true,
			What: "notifications of method " + f.Method + " are not delivered", Why: f.Why,
			Advice:  "Repair the receiver or the method, then end this warning with a test",
			Command: "clmgr test method " + f.Method}
		if f.Contact != "" {
			c.What += " to " + f.Contact
		}
		if f.Retried {
			c.Advice = "The messages are sent again. Repair the receiver or the method, then test it"
		}
		out = append(out, c)
	}
	return out
}
