package leader

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestSignsOfLifeContradictOnlyTheWaiver(t *testing.T) {
	waived := lease.Armed{Class: lease.Process, Mode: lease.ModeReset, Waived: true}
	watchdog := lease.Armed{Class: lease.Independent, Mode: lease.ModeReset, Waived: true}
	for name, c := range map[string]struct {
		armed                 *lease.Armed
		answers, onDisk, want bool
	}{
		"silent everywhere":  {&waived, false, false, false},
		"an address answers": {&waived, true, false, true},
		"on the repository":  {&waived, false, true, true},
		"with a watchdog":    {&watchdog, true, true, false},
		"never armed":        {nil, true, true, false},
	} {
		w := newWorld(t)
		w.pass(time.Minute)
		if c.onDisk {
			w.det.Observe("n2", detector.PathDisk, w.now)
		}
		w.s.Definition.Settings.WaiveTimeProof = true
		l := Look{View: w.s, Now: w.now, Detector: w.det, MayAnswer: map[string]bool{"n2": c.answers}}
		if got := l.contradictsWaiver("n2", &state.Node{Armed: c.armed}); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
