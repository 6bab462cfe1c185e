package define

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
)

// volumeUnformatted is the check that two nodes have formatted their repository volume.
const volumeUnformatted = "V3010"

// againstSync reports whether a verification found a reason not to sync. A repository volume that has no vote yet is
// not one: it is formatted after the nodes have joined, and a sync may come first.
func againstSync(r *api.VerifyReport) bool {
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Severity == api.SeverityError && f.Waived == "" && f.Check != volumeUnformatted {
			return true
		}
	}
	return false
}
