package session

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// WeighOverlap warns if a change lets LOST_SERVER=assume_dead damage the data of another group. If the change adds the
// storage, it needs the user's consent. mayAsk is false if the standard input is taken.
func (s *Session) WeighOverlap(ctx context.Context, what string, before, after *cluster.Definition, mayAsk bool) error {
	risk := func(d *cluster.Definition, group string) string {
		if g := d.Group(group); g != nil && d.Settings.WaiveTimeProof {
			if overlap, text := d.OverlapOf(g); overlap == cluster.DamagedData {
				return text
			}
		}
		return ""
	}
	var risks []string
	for i := range after.ResourceGroups {
		if name := after.ResourceGroups[i].Name; risk(after, name) != "" && risk(before, name) == "" {
			risks = append(risks, risk(after, name))
		}
	}
	if len(risks) == 0 {
		return nil
	}
	warning := "with LOST_SERVER=assume_dead, " + strings.Join(risks, ". Also, ") +
		". To be safe, give the nodes a watchdog or a fence device, and run: clmgr modify cluster LOST_SERVER=wait"
	needed := before.Settings.WaiveTimeProof && !s.Yes && !s.Force && !s.PlanOnly
	if needed && mayAsk && s.answers() {
		return s.Sure("WARNING: "+warning, what)
	}
	if s.Warn("%s", warning); needed {
		return s.withoutAnswer(ctx, what)
	}
	return nil
}
