package update

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// An update from an lpp_source is planned in two rounds, because a node may open only disks that no other node sees.
const (
	rpcSurvey = "update-survey" // can the node use the source, and which disks does it see?
	rpcChoose = "update-choose" // which of its own disks is free?
)

// plan queries all nodes before any is changed, and records which disk gets the copy of each rootvg. That is the
// disk that was named, or the one with the last update's copy. A disk that merely looks free may belong to another machine.
func (u *Updates) plan(ctx context.Context, r *rules.Run, want *api.NewUpdate) (warnings []string, refused string) {
	ctx, cancel := context.WithTimeout(ctx, api.UpdatePlanLimit)
	defer cancel()
	view := u.View()
	nodes := view.Definition.ServingNodes()
	for _, d := range want.NamedDisks() {
		if node, _, found := strings.Cut(d, ":"); found && !slices.Contains(nodes, node) {
			return nil, fmt.Sprintf("DISK=%s names no node of the update; they are %s", d, strings.Join(nodes, ", "))
		}
	}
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
		if name := want.DiskOf(n); name != "" {
			own[n], others[n] = rules.NamedDisk(n, name, all, reserved(view.Definition))
		}
	}
	var unnamed []string
	choices, silent := member.AskAll[orders.Choice](ctx, u.Member, nodes, rpcChoose, own)
	for i := range r.Parts {
		p := &r.Parts[i]
		if why := silent[p.Node]; why != "" {
			return nil, fmt.Sprintf("the update cannot begin, because node %s cannot check its disks: %s", p.Node, why)
		}
		choice, name := choices[p.Node], want.DiskOf(p.Node)
		switch whyNot := slices.Concat(choice.WhyNot, others[p.Node]); {
		case name == api.NoDisk:
			warnings = append(warnings, noCopy(p.Node, []string{"DISK says so"}))
		case choice.Disk.Name == "" && name != "":
			return nil, fmt.Sprintf("the update cannot begin, because node %[1]s cannot copy rootvg to %[2]s: %[3]s. Name another disk, or use "+
				"DISK=%[1]s:%[4]s", p.Node, name, strings.Join(whyNot, "; "), api.NoDisk)
		case choice.Disk.Name == "":
			warnings = append(warnings, noCopy(p.Node, whyNot))
		case name == "" && !choice.Ours:
			unnamed = append(unnamed, p.Node+":"+choice.Disk.Name)
		default:
			p.Disk = choice.Disk
		}
	}
	if len(unnamed) > 0 {
		return nil, fmt.Sprintf("the update needs a disk for the copy of rootvg. These look free: %s. If no machine outside the cluster uses "+
			"them, repeat the command with DISK=%s. To update without a copy, use DISK=%s",
			strings.Join(unnamed, ", "), strings.Join(slices.Concat(want.NamedDisks(), unnamed), ","), api.NoDisk)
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
