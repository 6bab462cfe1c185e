package webconsole

import (
	"net/http"
	"time"
	_ "time/tzdata" // AIX has no zones by these names

	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// zoneCookie has the browser's time zone. live.js sets it.
const zoneCookie = "holdfast-zone"

// zoneOf returns the zone in which a browser gets its times.
func (c *console) zoneOf(r *http.Request) *time.Location {
	if name := cookie(r, zoneCookie); name != "" {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone
		}
	}
	return c.Location
}

func (o *one) clock(t time.Time) string {
	return health.Clock(t, o.location, o.now) + t.In(o.location).Format(" MST")
}

func (o *one) since(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return o.clock(*t)
}

// local gives the times in a sentence of the daemon the form of the page's other times.
func (o *one) local(sentence string) string { return health.RewriteTimes(sentence, o.clock) }
