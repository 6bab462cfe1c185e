package evidence

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A standby that did not know which script of a monitor had passed would trust a wrong edit after a takeover.
func TestStandbyLearnsWhichScriptHasPassed(t *testing.T) {
	inRig(t, func(r *rig) {
		r.definition.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "m", Type: monitor.TypeCustom, MonitorMethod: "/opt/check"}}
		r.definition.ApplicationControllers[0].Monitors = []string{"m"}
		r.show()
	}, func(r *rig, n1, n2 *machine) {
		s := monitor.Subject{App: "app", Monitor: "m"}
		if err := n1.needs.Proofs.Learn(s, monitor.Proof{Versions: []string{"good"}, Processes: true}); err != nil {
			t.Fatal(err)
		}
		r.after(within)
		if got := n2.needs.Proofs.Of(s); !slices.Equal(got.Versions, []string{"good"}) || !got.Processes {
			t.Errorf("the standby knows %+v", got)
		}
	})
}
