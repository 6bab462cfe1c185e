package keys

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/clients"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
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
		code, verb := "access_expiring", " expires on "
		if !c.Good(now) {
			code, verb = "access_expired", " expired on "
		}
		add := "clmgr add client " + name + " ROLE=" + c.Role
		if c.URL != "" {
			add += " URL=" + c.URL
		}
		out = append(out, concern.Concern{Code: code, Class: "client", Object: name,
			What:    "the access file of client " + name + verb + clients.Day(c.Expires),
			Advice:  "Make a new file with " + add + " if it is still needed. First delete the client",
			Command: "clmgr delete client " + name})
	}
	return out
}
