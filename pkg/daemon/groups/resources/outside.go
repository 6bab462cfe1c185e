package resources

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// StartedOutside says which of the group's applications somebody has started here in a way that the cluster cannot
// adopt, what was mounted in place of its data or written beneath its mounts, and what to do about it. It returns "" if there is none.
func (wk *Worker) StartedOutside(ctx context.Context, group string) (string, error) {
	d := wk.View().Definition
	t, err := wk.Target(d, group, 0)
	if err != nil {
		return "", err
	}
	for _, r := range t.Resources {
		if why := wk.hasOtherData(ctx, r); why != "" {
			return why, nil
		}
		if point := wk.lacksMount(ctx, t, r); point != "" {
			return fmt.Sprintf("application %s runs on %s although %s is not mounted. The cluster would stop it, and the mount would hide what "+
				"it has written there. Stop it, and save those files", r.Name, wk.Name(), point), nil
		}
		if lost := slices.DeleteFunc(wk.replacements(ctx, d, r), func(i executor.Instance) bool { return !i.Astray }); len(lost) > 0 {
			return fmt.Sprintf("the processes %v run application %s on %s outside the group's disks, or beneath their mount points. "+
				"The cluster would end them, and their writes would stay behind. Save what you need, and stop them", executor.PIDsOf(lost), r.Name, wk.Name()), nil
		}
		if u, found := wk.writerInPlaceOf(ctx, t, r); found {
			return fmt.Sprintf("the cluster would start application %s on %s beside process %d (%s), which writes to %s. If that is the "+
				"application in another form, it would run twice. Stop that process", r.Name, wk.Name(), u.PID, u.Command, u.Writes), nil
		}
		if r.Kind != executor.KindSystemd { // other agents find their application, whoever has started it
			continue
		}
		for _, m := range d.MonitorsOf(r.App) {
			if !m.Endpoint().Given() || m.Host != "" && m.Host != "localhost" || sharedMonitor(d, m.Name) {
				continue
			}
			if unit, _ := wk.lookAtAgent(ctx, r, 0); unit != monitor.StateStopped {
				break
			}
			answer := portcheck.Checker{}.Ask(ctx, portcheck.Question{Endpoint: m.Endpoint(), Place: d.PlaceOfGroup(group, wk.Name())})
			if unit, _ := wk.lookAtAgent(ctx, r, 0); answer.State == portcheck.Well && unit == monitor.StateStopped { // a socket may have started it
				return fmt.Sprintf("%s does not run on %s, but %s answers there. The service was probably started without its unit, so the cluster "+
					"would fail to start it, and would move the group. Stop that process", r.App.Agent, wk.Name(), m.Endpoint()), nil
			}
		}
	}
	if point, changed := wk.writtenBeneath(ctx, t); point != "" {
		return fmt.Sprintf("%s on %s was written to while %s was not mounted, and the mount would hide that. Save those files, and mount it",
			changed, wk.Name(), point), nil
	}
	return "", nil
}

// sharedMonitor reports whether several applications have the monitor, so that its port may belong to another.
func sharedMonitor(d *cluster.Definition, monitor string) bool {
	users := 0
	for i := range d.ApplicationControllers {
		for _, name := range d.ApplicationControllers[i].Monitors {
			if name == monitor {
				users++
			}
		}
	}
	return users > 1
}

// lacksMount names a file system of the group that is not mounted although the application runs, or returns "".
func (wk *Worker) lacksMount(ctx context.Context, t Target, r executor.Resource) string {
	if r.App == nil {
		return ""
	}
	at := slices.IndexFunc(t.Resources, func(f executor.Resource) bool { return wk.isBare(ctx, f) })
	if at < 0 || !wk.runsAnyhow(ctx, t.Definition, r) {
		return ""
	}
	if f := t.Resources[at].FileSystem; f != nil {
		return f.MountPoint
	}
	return "a file system of " + t.Resources[at].Name
}

// writerInPlaceOf finds a foreign process that writes to the group's disks, while the cluster is going to start an
// application with scripts. That needs no likeness, so it also finds a new version of the program.
func (wk *Worker) writerInPlaceOf(ctx context.Context, t Target, r executor.Resource) (_ executor.MountUser, found bool) {
	if _, seeks := wk.seekerOf(r); !seeks || !wk.wouldStart(ctx, t.Definition, r) {
		return executor.MountUser{}, false
	}
	users, _ := wk.foreignUsers(ctx, t) // a node that cannot tell refuses nothing
	if at := slices.IndexFunc(users, func(u executor.MountUser) bool { return u.Writes != "" }); at >= 0 {
		return users[at], true
	}
	return executor.MountUser{}, false
}

// wouldStart reports whether an application's start script would run if the cluster got the group now. After a
// suspension only a monitor would run it.
func (wk *Worker) wouldStart(ctx context.Context, d *cluster.Definition, r executor.Resource) bool {
	inst := wk.View().Instance(r.Group, wk.Name())
	if !inst.Held { // a new start adopts only a close likeness
		return !slices.ContainsFunc(wk.replacements(ctx, d, r), func(i executor.Instance) bool { return i.Kinship >= executor.Alike })
	}
	if wk.runsAnyhow(ctx, d, r) {
		return false
	}
	unmanaged := inst.State == state.Unmanaged
	if !unmanaged && !slices.ContainsFunc(d.MonitorsOf(r.App), func(m cluster.ApplicationMonitor) bool { return m.WatchesStart() }) {
		return wk.runsQuietly(ctx, d, r) == executor.Stopped
	}
	if is, _ := wk.Probe(ctx, r); is != executor.Stopped {
		return false
	}
	is, _ := wk.Look(executor.WithHandover(ctx), r) // also one that another cluster manager has started
	return is != executor.Running
}

// runsAnyhow reports whether an application runs here, whoever has started it. It adopts nothing.
func (wk *Worker) runsAnyhow(ctx context.Context, d *cluster.Definition, r executor.Resource) bool {
	if r.App.Agent != "" {
		is, _ := wk.lookAtAgent(ctx, r, 0)
		return is == monitor.StateRunning
	}
	return wk.hasProcesses(executor.ScopeOf(r)) || len(wk.replacements(ctx, d, r)) > 0
}

func (wk *Worker) replacements(ctx context.Context, d *cluster.Definition, r executor.Resource) []executor.Instance {
	x, ok := wk.seekerOf(r)
	if !ok {
		return nil
	}
	found, _ := x.Replacements(r, wk.cluesOf(ctx, d, r), executor.Kin) // a node that cannot tell refuses nothing
	return found
}

// Strays lists the foreign instances of an application with scripts that would use the group's data if it were here.
func (wk *Worker) Strays(ctx context.Context, d *cluster.Definition, r executor.Resource) []int {
	x, ok := wk.seekerOf(r)
	if !ok {
		return nil
	}
	return executor.PIDsOf(rivals(x.Seek(r, wk.cluesOf(ctx, d, r))))
}

// Suspects lists the processes that seem to be an application with scripts, of which no start has been seen as it is now.
func (wk *Worker) Suspects(r executor.Resource) []int {
	x, ok := wk.seekerOf(r)
	if !ok {
		return nil
	}
	return x.Suspects(r)
}
