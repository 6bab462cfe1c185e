package cluster

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Risk is a setting by which a definition can lose data, give it away, or leave a service down.
type Risk struct {
	Cause problem.Cause
	// Check and Object are what a waiver names.
	Check, Object string
}

// Waived reports whether the definition accepts the risk.
func (r Risk) Waived(d *Definition, now time.Time) bool { return d.Waived(r.Check, "", r.Object, now) }

// Risks lists the settings that differ from the safe defaults. On AIX, locks never move.
func (d *Definition) Risks(onAIX bool) (out []Risk) {
	add := func(check, object string, c problem.Cause) {
		waiver := "clmgr add waiver " + check + "_" + c.Object + " CHECK=" + check + " OBJECT='" + object + "' REASON=accepted"
		out = append(out, Risk{Cause: c.With("waiver", waiver), Check: check, Object: object})
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, name := range g.NFSExports {
			if e := d.NFSExport(name); e != nil && e.namesNoClient() {
				add(problem.CheckExportClients, "nfs_export "+name, problem.ExportOpen.About(name))
			}
		}
		if len(g.Nodes) < 2 {
			continue
		}
		for _, m := range d.staysFor(g) {
			add(problem.CheckFailsOver, "application_monitor "+m, problem.NoFailover.About(m).With("of", g.Name))
		}
		if r := d.Replicated(g); r != nil && !r.Synchronous {
			add(problem.CheckConfirmedWrites, r.Class+" "+r.Name, problem.Asynchronous.About(r.Name))
		}
		if g.WritesReach != WritesReachOtherSite && d.canReachOtherSite(g) {
			for _, site := range d.crowdedSites(g) {
				add(problem.CheckSiteCopy, "site "+site, problem.CopiesInOneRoom.About(site).With("of", g.Name))
			}
		}
		if !onAIX && d.leavesLocks(g) {
			dir, obstacle := d.nfsStatePlace(g)
			c := problem.LocksStay.About(g.Name).With("directory", JoinCommand([]string{dir}))
			if dir == "" {
				c = problem.LocksCannotMove.About(g.Name).Because(obstacle)
			}
			add(problem.CheckLocksMove, "resource_group "+g.Name, c)
		}
	}
	return out
}

// staysFor lists the monitors whose failure leaves a group where it is, although it could move.
func (d *Definition) staysFor(g *ResourceGroup) (monitors []string) {
	if g.Concurrent() || g.Fallover == FalloverBringOffline {
		return nil
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil {
			for _, m := range d.MonitorsOf(a) {
				if m.FailureAction != FailureFallover && m.Mode != "startup" {
					monitors = append(monitors, m.Name)
				}
			}
		}
	}
	return monitors
}
