package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// followTimings applies the log's timings for this node. The deadman follows later, as far as it may: see package
// watchdog. Call it only from the loop goroutine.
func followTimings(m *member, view *state.State) {
	m.migrations.Pass(view, m.Now())
	if m.timings.Follow(view, m.Name()) {
		m.Detector(func(d *detector.Detector) { d.SetParams(detector.ParamsFor(m.Params())) })
		m.Save("timings", m.timings.Store)
	}
}
