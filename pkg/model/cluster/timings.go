package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// ToleranceOrDefault returns how long a node's silence is tolerated. With 0, the profile's timings decide.
func (s *Settings) ToleranceOrDefault() time.Duration {
	if s.Tolerance == 0 && cmp.Or(s.Profile, DefaultProfile) == DefaultProfile {
		return lease.DefaultTolerance
	}
	return s.Tolerance
}

// AllSwitched reports whether every node that can hold groups has a power switch that works on a machine that hangs. Disk reservations do
// not count: they wait for the lease.
func AllSwitched(d *Definition) bool {
	return len(d.Nodes) > 0 && !slices.ContainsFunc(d.Nodes, func(n Node) bool {
		return !n.Witness && !slices.ContainsFunc(d.fences(n.Name, false), (*FenceDevice).Switches)
	})
}

// TimingChoice returns the inputs for the definition's timings.
func TimingChoice(d *Definition) lease.Choice {
	s := &d.Settings
	return lease.Choice{Profile: s.Profile, Single: s.Timings, Tolerance: s.ToleranceOrDefault(), Implied: s.Tolerance == 0,
		Switches: AllSwitched(d)}
}

// timings validates the timings that result from the profile, the tolerance and the overrides, whose names are known to
// be valid.
func (v topologyRules) timings() {
	if t := v.d.Settings.Tolerance; t != 0 && (t < lease.MinTolerance || t > lease.MaxTolerance) {
		v.add("settings.tolerance", "", "%v is not between %v and %v", t, lease.MinTolerance, lease.MaxTolerance)
		return
	}
	if p, err := TimingChoice(v.d).Params(); err != nil {
		for _, bad := range p.Validate() {
			v.add("settings.timings", "", "%v", bad)
		}
	}
}
