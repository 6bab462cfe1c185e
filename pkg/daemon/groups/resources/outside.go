package resources

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// StartedOutside says which of the group's units does not run here although its port answers, or returns "". Somebody
// has then started the service in another way, and each start of the unit would fail.
func (wk *Worker) StartedOutside(ctx context.Context, group string) (string, error) {
	d := wk.View().Definition
	t, err := wk.Target(d, group, 0)
	if err != nil {
		return "", err
	}
	for _, r := range t.Resources {
		if r.Kind != executor.KindSystemd { // other agents find their application, whoever has started it
			continue
		}
		for _, m := range d.MonitorsOf(r.App) {
			if !m.Endpoint().Given() || m.Host != "" && m.Host != "localhost" || sharedMonitor(d, m.Name) {
				continue
			}
			if state, _ := wk.lookAtAgent(ctx, r, 0); state != monitor.StateStopped {
				break
			}
			answer := portcheck.Checker{}.Ask(ctx, portcheck.Question{Endpoint: m.Endpoint(), Place: d.PlaceOfGroup(group, wk.Name())})
			if state, _ := wk.lookAtAgent(ctx, r, 0); answer.State == portcheck.Well && state == monitor.StateStopped { // a socket may have started it
				return fmt.Sprintf("%s does not run on %s, but %s answers there", r.App.Agent, wk.Name(), m.Endpoint()), nil
			}
		}
	}
	return "", nil
}

// sharedMonitor reports whether several applications have the monitor, so that its port may belong to another.
func sharedMonitor(d *cluster.Definition, monitor string) bool {
	users := 0
	for i := range d.ApplicationControllers {
		for _, name := range d.ApplicationControllers[i].Monitors {
			if name == monitor {
				users++
			}
		}
	}
	return users > 1
}
