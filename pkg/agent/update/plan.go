package update

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/host"
	rules "github.com/holdfast-ha/holdfast/pkg/update"
	"github.com/holdfast-ha/holdfast/pkg/worker/orders"
)

// An update from an lpp_source is planned in two rounds, because a node may open only disks that no other node sees.
const (
	rpcSurvey = "update-survey" // can the node use the source, and which disks does it see?
	rpcChoose = "update-choose" // which of its own disks is free?
)

// plan queries all nodes before any is changed, and records which disk gets the copy of each rootvg.
func (u *Updates) plan(ctx context.Context, r *rules.Run) (warnings []string, refused string) {
	ctx, cancel := context.WithTimeout(ctx, api.UpdatePlanLimit)
	defer cancel()
	view := u.View()
	nodes := view.Definition.ServingNodes()
	surveys, silent := member.AskAll[orders.Findings](ctx, u.Member, nodes, rpcSurvey, r.Source)
	all := map[string][]rules.Disk{}
	for _, n := range nodes {
		if why := cmp.Or(silent[n], surveys[n].Refused); why != "" {
			return nil, fmt.Sprintf("the update cannot begin on node %s: %s", n, why)
		}
		all[n] = surveys[n].Disks
		if fixes := surveys[n].Fixes; len(fixes) > 0 {
			warnings = append(warnings, fmt.Sprintf("node %s has interim fixes (%s). The update stops there if one "+
				"locks a fileset; remove it with emgr -r -L LABEL", n, strings.Join(fixes, ", ")))
		}
	}
	own, others := map[string][]rules.Disk{}, map[string][]string{}
	for _, n := range nodes {
		own[n], others[n] = rules.OwnDisks(n, all, reserved(view.Definition))
	}
	choices, silent := member.AskAll[orders.Choice](ctx, u.Member, nodes, rpcChoose, own)
	for i := range r.Parts {
		p := &r.Parts[i]
		if why := silent[p.Node]; why != "" {
			return nil, fmt.Sprintf("the update cannot begin, because node %s cannot check its disks: %s", p.Node, why)
		}
		if p.Disk = choices[p.Node].Disk; p.Disk.Name == "" {
			warnings = append(warnings, noCopy(p.Node, slices.Concat(choices[p.Node].WhyNot, others[p.Node])))
		}
	}
	return warnings, ""
}

func noCopy(node string, reasons []string) string {
	const most = 4 // a database may have hundreds of raw disks
	if n := len(reasons); n > most {
		reasons = append(reasons[:most], fmt.Sprintf("%d more disks are not free", n-most))
	}
	return "node " + node + " is updated without a copy of rootvg: " +
		cmp.Or(strings.Join(reasons, "; "), "all its disks belong to volume groups")
}

// copies tells the operator which disks will be written to.
func copies(r *rules.Run) string {
	var list []string
	for i := range r.Parts {
		if p := &r.Parts[i]; p.Disk.Name != "" {
			list = append(list, p.Disk.Name+" on "+p.Node)
		}
	}
	if len(list) == 0 {
		return ""
	}
	return "Disks for the copies of rootvg: " + strings.Join(list, ", ")
}

// reserved lists the devices and PVIDs named in the definition, including spare repository disks.
func reserved(d *cluster.Definition) []string {
	var out []string
	for i := range d.Repositories {
		device := d.Repositories[i].Device
		out = append(out, strings.TrimPrefix(device, host.ByPVID))
	}
	for i := range d.RawDisks {
		out = append(out, d.RawDisks[i].Device)
	}
	for i := range d.FileSystems {
		out = append(out, d.FileSystems[i].Device)
	}
	for i := range d.VolumeGroups {
		out = append(out, d.VolumeGroups[i].PhysicalVolumes...)
	}
	return out
}
