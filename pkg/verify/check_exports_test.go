package verify_test

import (
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/verify"
)

func init() {
	exports := plant{"", func(_ *verify.Input, d *cluster.Definition, _ *verify.Facts) {
		d.NFSExports = []cluster.NFSExport{{Name: "home", Directory: "/data/home"}}
		d.ResourceGroups[0].NFSExports = []string{"home"}
	}}
	plants[cause.CheckLocksMove], plants[cause.CheckExportClients] = exports, exports
}
