package repodisk

import (
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// ownerOf names what the cluster itself keeps on a device, also under another name, or returns "". OVERWRITE is for
// other people's leftovers, never for these. A repository counts while it answers, so that a lost one can be replaced.
func ownerOf(d *cluster.Definition, device string, answers func(server string) bool) string {
	target, err := extentOf(device)
	if err != nil {
		return "" // the formatting reports that
	}
	same := func(path string) bool {
		other, err := extentOf(path)
		return err == nil && filepath.IsAbs(path) && target.overlaps(other)
	}
	for _, r := range d.Repositories {
		if r.UUID != "" && !r.Lost && answers(member.RepositoryPrefix+r.UUID) && same(r.Device) {
			return "repository " + r.Name
		}
	}
	for i := range d.FileSystems {
		if f := &d.FileSystems[i]; same(f.Device) {
			return "file_system " + f.Name
		}
	}
	return ""
}
