package verify_test

import (
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func init() {
	exports := plant{"", func(_ *verify.Input, d *cluster.Definition, _ *verify.Facts) {
		d.NFSExports = []cluster.NFSExport{{Name: "home", Directory: "/data/home"}}
		d.ResourceGroups[0].NFSExports = []string{"home"}
	}}
	plants[problem.CheckLocksMove], plants[problem.CheckExportClients] = exports, exports
}
