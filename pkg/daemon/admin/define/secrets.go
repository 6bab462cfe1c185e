package define

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// keepSecrets puts the stored secrets in the place of each *** in d. A file that was exported without secrets would
// otherwise replace the passwords with stars, and restart the applications with those. staged says that d
// follows on the staged definition, if there is one.
func keepSecrets(view *state.State, d *cluster.Definition, staged bool) error {
	if !d.HasStars() {
		return nil
	}
	if staged && view.Staged != nil {
		d.Unmask(view.Staged.Definition) // the active definition may have the rest
	}
	d.Unmask(view.Definition)
	if unknown := d.Starred(view.Definition); len(unknown) > 0 {
		return api.Errorf(api.CodeInvalid, "%s stands for a stored value, but the cluster has none that fits the %s. Nothing was changed. "+
			"Give the value itself; clmgr export shows it to an administrator", cluster.Hidden, strings.Join(unknown, ", or the "))
	}
	return nil
}
