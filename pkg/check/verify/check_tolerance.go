package verify

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The advice of docs/reference/timing.md.
const (
	toleranceVirtual = 20 * time.Second
	toleranceCloud   = 30 * time.Second
)

// PowerVM is System.Virtual of Linux in a logical partition.
const PowerVM = "PowerVM"

// toleranceFor returns the advice for a machine, based on the vendor in its firmware. Azure and Hyper-V report the same
// vendor.
func toleranceFor(s *System) (advice time.Duration, what string) {
	switch {
	case s.OS == "aix" || s.Virtual == PowerVM && !s.Contained:
		return toleranceCloud, "a partition, whose network may fail over between virtual I/O servers"
	case s.Virtual == "" || s.Contained:
		return 0, ""
	}
	what = "a virtual machine (" + s.Virtual + ")"
	switch s.Virtual {
	case "Microsoft Corporation", "Amazon EC2", "Google", "Alibaba Cloud":
		return toleranceCloud, what
	}
	return toleranceVirtual, what
}

func checkToleranceVirtual(in *Input, h *hits) {
	if in.Definition == nil || in.Definition.Settings.Tolerance != 0 { // an explicit setting is taken as deliberate
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if advice, what := toleranceFor(&f.System); advice > in.tolerated(n.Name) {
			h.add(n.Name, "node "+n.Name, "it is %s, and a pause of more than %v costs it its groups", what, in.tolerated(n.Name)).fixed(setTolerance(advice))
		}
	})
}

func checkSilences(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, _ *Facts) {
		// Below a second and a half it is an election or a restart of the daemon.
		if silence := in.Silences[n.Name]; silence > max(in.tolerated(n.Name)/2, 1500*time.Millisecond) && 2*silence <= lease.MaxTolerance {
			h.add(n.Name, "node "+n.Name, "it was silent for %v and came back; more than %v would cost it its groups",
				silence.Round(100*time.Millisecond), in.tolerated(n.Name)).fixed(setTolerance(lease.WholeSeconds(2 * silence)))
		}
	})
}

// tolerated returns the longest silence that the node tolerates.
func (in *Input) tolerated(node string) time.Duration {
	if len(in.Definition.FenceDevicesOf(node)) == 0 {
		return in.Params.Bears()
	}
	return min(in.Params.Bears(), max(in.Definition.Settings.ToleranceOrDefault(), in.Params.Silence))
}

func setTolerance(t time.Duration) string {
	return fmt.Sprintf("clmgr modify cluster TOLERANCE=%ds; a takeover after a hang then takes that long", t/time.Second)
}
