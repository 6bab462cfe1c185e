package notifier

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
)

// queueFile is in the state directory.
const queueFile = "notifications.json"

// Feature plugs notifications into the daemon.
type Feature struct{}

var _ feature.Queue = (*Notices)(nil)

// Describe implements feature.Feature.
func (Feature) Describe() feature.Description {
	return feature.Description{
		Name:       "notification",
		Effect:     "no notifications are sent while that node leads",
		Files:      []string{queueFile},
		Calls:      []feature.Call{feature.Show(api.CallNotifications, (*Notices).List)},
		Operations: []feature.Operation{feature.Operate(api.OpTestMethod, (*Notices).Test)},
	}
}

// Open implements feature.Feature.
func (Feature) Open(env feature.Env) (feature.Instance, error) {
	return New(env.Member, Needs{Runner: env.Runner, ClusterID: env.Identity.ClusterUUID, StateDir: env.Node.StateDir,
		Metrics: env.Metrics, Status: func() api.Status { return env.Operator.Status() }}), nil
}
