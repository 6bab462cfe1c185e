package resources

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

const methodTryMonitor = "try-monitor"

// A NewMonitor is one that a running application would gain.
type NewMonitor struct {
	Group       string                     `json:"group"`
	Application string                     `json:"application"`
	Monitor     cluster.ApplicationMonitor `json:"monitor"`
}

// TryMonitor runs a monitor once on the node that has the application. It returns why it fails, or "".
func TryMonitor(ctx context.Context, own *member.Member, node string, m NewMonitor) (string, error) {
	return member.Ask[string](ctx, own, node, methodTryMonitor, m)
}

func (wk *Worker) serveTryMonitor(ctx context.Context, _ string, m NewMonitor) (string, error) {
	d := wk.View().Definition
	t, err := wk.Target(d, m.Group, 0)
	if err != nil {
		return "", err
	}
	for _, r := range t.Resources {
		if r.App != nil && r.Name == m.Application {
			c := wk.MonitorConfig(d, r, 0, true)
			c.Monitors, c.Proofs = []cluster.ApplicationMonitor{m.Monitor}, nil // a plan leaves no record
			if is, detail := monitor.Look(ctx, c); is != monitor.StateRunning {
				return detail, ctx.Err()
			}
			return "", nil
		}
	}
	return "", fmt.Errorf("group %s has no application %s", m.Group, m.Application)
}
