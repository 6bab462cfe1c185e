package keys

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// How long before and after an access file expires the cluster warns. After that, the client is evidently not missed.
const (
	warnBefore = 30 * 24 * time.Hour
	warnAfter  = 7 * 24 * time.Hour
)

// expiring lists the access files that are close to expiry. Certificates of nodes and the CA never expire, and a person
// whose login expires asks for a new link.
func expiring(view *state.State, now time.Time) []concern.Concern {
	var out []concern.Concern
	for _, name := range view.ClientNames() {
		c := view.Client(name)
		if left := c.Expires.Sub(now); c.Login != "" || left > warnBefore || left < -warnAfter {
			continue
		}
		kind := problem.AccessExpiring
		if !c.Good(now) {
			kind = problem.AccessExpired
		}
		add := "clmgr add client " + name + " ROLE=" + c.Role
		if c.URL != "" {
			add += " URL=" + c.URL
		}
		out = append(out, concern.Of(kind.About(name).With("day", state.ClientDay(c.Expires)).With("command", add)))
	}
	return out
}
