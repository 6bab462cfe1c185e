package breakglass

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// This file starts and stops the resources, once the command has made its checks.

// start runs the steps. From here on, the mark records that something may be running.
func (g *command) start(ctx context.Context) error {
	g.mark = &Mark{Format: glassFormat, Group: g.o.Group, Node: g.name, BootID: g.needs.BootID, State: Starting, Begun: g.worker.Wall(), By: g.o.By,
		Declared: g.others, Source: g.source, Generation: g.target.Generation, Definition: g.target.Definition}
	if err := g.mark.save(g.o.Node.StateDir); err != nil {
		return err
	}
	begun, err := g.steps(ctx)
	if err != nil {
		return g.undo(context.WithoutCancel(ctx), begun, err)
	}
	g.mark.State = Running
	if err := g.mark.save(g.o.Node.StateDir); err != nil {
		return err // the mark still says starting, which matters only to a human reader
	}
	g.say("group %s is started on node %s. No cluster guards it: nothing restarts it, moves it, or keeps another node from it, except that", g.o.Group, g.name)
	g.say("the daemon of this node does not start until it is released: clmgr stop resource_group %s --break-glass", g.o.Group)
	g.needs.Log.Warn("break-glass start", "group", g.o.Group, "by", g.o.By, "declared_dead", g.others)
	return nil
}

// steps starts the resources one by one, and returns those whose start was attempted.
func (g *command) steps(ctx context.Context) (begun []executor.Resource, err error) {
	if g.volume != nil {
		if err := g.volume.declare(g.needs.BootID, g.marked()); err != nil {
			return nil, fmt.Errorf("cannot tell the other nodes through the repository volume: %w", err)
		}
	}
	if _, err := g.needs.Runner.Recover(ctx); err != nil {
		return nil, fmt.Errorf("actions of an earlier daemon cannot be ended: %w", err)
	}
	if err := g.registerDisks(ctx); err != nil {
		return nil, err
	}
	ctx = executor.WithGeneration(ctx, g.target.Generation)
	// A crashed holder has left its marks on volume groups and file systems.
	ctx = executor.WithProof(ctx, "the operator has confirmed that no other node runs the group")
	for _, r := range g.ordered() {
		what := describeResource(r)
		if g.worker.Step(ctx, r, resources.JobProbe).Status == executor.Running {
			g.say("%s: runs already and is left as it is", what)
			continue
		}
		if !g.ask(ctx, "start "+what+"?") {
			return begun, fmt.Errorf("%s was not wanted", what)
		}
		if g.volume != nil {
			if alive, err := g.volume.moved(g.o.Group); alive != "" || err != nil {
				return begun, fmt.Errorf("before %s: %s", what, joinWords(alive, err))
			}
		}
		g.mark.Begin = append(g.mark.Begin, string(r.Kind)+" "+r.Name)
		if err := g.mark.save(g.o.Node.StateDir); err != nil {
			return begun, err
		}
		begun = append(begun, r)
		began := g.worker.Now()
		res := g.worker.StartResource(ctx, g.target, r)
		if res.Err == nil && res.Status != executor.Running {
			res.Err = fmt.Errorf("it is %s", res.Status)
		}
		if res.Err != nil {
			g.say("%s: FAILED: %v", what, res.Err)
			return begun, fmt.Errorf("%s could not be acquired: %w", what, res.Err)
		}
		g.say("%s: started (%v) %s", what, g.worker.Now().Sub(began).Round(time.Millisecond), res.Detail)
	}
	g.leadClientsHere(ctx)
	return begun, nil
}

// leadClientsHere tells the platform of routed addresses. After a failure the service runs on, for a route set by hand.
func (g *command) leadClientsHere(ctx context.Context) {
	for _, r := range g.ordered() {
		if _, routed := executor.RouterOf(r); !routed {
			continue
		}
		if err := g.worker.SetRoute(ctx, r); err != nil {
			g.say("%s: NOT ROUTED: %v. Point the platform's route at this node yourself", describeResource(r), err)
		} else {
			g.say("%s: routed to this node", describeResource(r))
		}
	}
	if err := g.worker.OpenProbePort(ctx, g.target); err != nil {
		g.say("probe port: NOT OPENED: %v. Point the load balancer at this node yourself", err)
	}
}

// registerDisks makes the disks accept this node's writes, if they support reservations.
func (g *command) registerDisks(ctx context.Context) error {
	var devices []cluster.FenceDevice
	for _, d := range g.target.Definition.StorageFencesOf(g.name) {
		devices = append(devices, *d)
	}
	if len(devices) == 0 {
		return nil
	}
	if err := g.needs.Register(ctx, g.name, devices); err != nil {
		return fmt.Errorf("this node cannot register with its disks: %w", err)
	}
	g.say("node %s is registered with its disks", g.name)
	return nil
}

// undo stops the attempted resources in reverse order.
func (g *command) undo(ctx context.Context, begun []executor.Resource, cause error) error {
	g.say("%v: what was started is stopped again", cause)
	if err := g.stopAll(ctx, begun); err != nil {
		g.mark.State = Failed
		return errors.Join(cause, fmt.Errorf("and not all of it could be stopped: %w. Stop the rest by hand, then run: "+
			"clmgr stop resource_group %s --break-glass", err, g.o.Group),
			g.mark.save(g.o.Node.StateDir))
	}
	if err := g.forget(); err != nil {
		return errors.Join(cause, err)
	}
	return fmt.Errorf("%w; what was started was stopped again, in reverse order", cause)
}

// stopAll stops the resources in reverse order. It never stops a resource underneath one that is still running.
func (g *command) stopAll(ctx context.Context, list []executor.Resource) error {
	ctx = executor.WithGeneration(ctx, g.target.Generation)
	if err := g.worker.CloseProbePort(ctx, g.o.Group); err != nil {
		g.say("probe port: NOT CLOSED: %v", err)
	}
	for _, r := range slices.Backward(list) {
		what := describeResource(r)
		res := g.worker.Step(ctx, r, resources.JobStop)
		if res.Err == nil && res.Status != executor.Stopped {
			res.Err = fmt.Errorf("it is %s", res.Status)
		}
		if res.Err != nil {
			g.say("%s: NOT STOPPED: %v", what, res.Err)
			return fmt.Errorf("%s could not be released: %w", what, res.Err)
		}
		g.say("%s: stopped %s", what, res.Detail)
	}
	return nil
}

// marked lists the groups that are held here by break-glass starts, this one included.
func (g *command) marked(except ...string) []string {
	marks, err := Marks(g.o.Node.StateDir)
	if err != nil {
		return []string{g.o.Group} // noMark has read them; still report this group if one is now corrupt
	}
	var out []string
	for _, k := range marks {
		if k.BootID == g.needs.BootID && !slices.Contains(except, k.Group) {
			out = append(out, k.Group)
		}
	}
	slices.Sort(out)
	return out
}

// forget removes the group from the volume and then deletes the mark, once nothing of the group runs here.
func (g *command) forget() error {
	if g.volume != nil {
		if err := g.volume.declare(g.needs.BootID, g.marked(g.o.Group)); err != nil {
			g.say("cannot record the release on the repository volume (%v), so other nodes do not start the group until this node's daemon runs again", err)
		}
	}
	return g.mark.remove(g.o.Node.StateDir)
}

// stop releases a group, using the mark that its start left.
func (g *command) stop(ctx context.Context) error {
	marks, err := Marks(g.o.Node.StateDir)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(marks, func(k *Mark) bool { return k.Group == g.o.Group })
	if at < 0 {
		return refused("group %s is not held here by a break-glass start", g.o.Group)
	}
	g.mark = marks[at]
	if g.mark.BootID != g.needs.BootID {
		g.say("the break-glass start of group %s was before this node's last boot, and has ended with it", g.o.Group)
		return g.mark.remove(g.o.Node.StateDir)
	}
	if err := g.openForStop(ctx); err != nil {
		return err
	}
	g.mark.State = Stopping
	if err := g.mark.save(g.o.Node.StateDir); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // a release always runs to completion
	if _, err := g.needs.Runner.Recover(ctx); err != nil {
		return fmt.Errorf("actions of an earlier command cannot be ended: %w", err)
	}
	if err := g.stopAll(ctx, g.ordered()); err != nil {
		return err
	}
	if p := g.worker.ProbeGroup(ctx, g.target); p.Status != executor.Stopped {
		return fmt.Errorf("after the release: %s", p.Sentence)
	}
	if g.target.Generation > 0 {
		// The log may still say that this generation is here.
		if err := g.needs.Tombstones.Write(g.o.Group, g.target.Generation); err != nil {
			return err
		}
	}
	if err := g.forget(); err != nil {
		return err
	}
	g.say("group %s is released on node %s; the daemon may start again", g.o.Group, g.name)
	return nil
}

// openForStop reads the mark to find out what was started.
func (g *command) openForStop(ctx context.Context) error {
	g.name, g.source = g.mark.Node, g.mark.Source
	if id, err := identity.Load(g.needs.IdentityDir); err == nil {
		g.id = id
	}
	if err := g.useDefinition(g.mark.Definition); err != nil {
		return err
	}
	g.target.Generation = g.mark.Generation
	if known, err := loadLastKnown(g.o.Node.StateDir); err == nil {
		g.known = known
	}
	repo := g.repository()
	if repo == nil {
		return nil
	}
	v, err := g.openVolume(ctx, repo.Device)
	if err != nil {
		g.say("cannot record the release on the repository volume: %v", err)
		return nil
	}
	g.volume = v
	return nil
}
