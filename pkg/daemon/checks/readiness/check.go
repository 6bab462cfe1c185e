package readiness

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Checker checks the resources of one definition on this node. It changes nothing.
type Checker struct {
	d         *cluster.Definition
	executors executor.Registry
	absent    absent
	items     []item
}

// An item is a resource, with the kinds of things that must start before it.
type item struct {
	executor.Resource
	afterOthers  bool // storage, an application or a group that is not on this node now
	afterScript  bool // an application with scripts, which may mount anything
	afterService bool // an application or a group, which may start the NFS server or attach disks
	afterDisks   bool // something that may create devices
}

// Running lists the resources of the groups that are online on a node, for NewChecker.
func Running(view *state.State, node string) map[string]bool {
	running := map[string]bool{}
	if view.Definition == nil {
		return running
	}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if inst := view.Instance(g.Name, node); !inst.Held || inst.State != state.Online {
			continue
		}
		list, _ := resources.Of(view.Definition, g, node) // it runs, so it resolves
		for _, r := range list {
			running[resources.Key(r)] = true
		}
	}
	return running
}

// NewChecker prepares the checks of all groups that may run on this node. The definition need not be the active one.
func NewChecker(ctx context.Context, d *cluster.Definition, node string, executors executor.Registry, running map[string]bool) *Checker {
	c := &Checker{d: d, executors: executors, absent: absentFrom(ctx, d, running)}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !g.Has(node) {
			continue
		}
		list, err := resources.Of(d, g, node)
		if err != nil {
			continue // a fault of the definition itself, which its validation reports
		}
		child := slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return x.Child == g.Name || x.Start == g.Name })
		next := item{afterOthers: child, afterService: child, afterDisks: child && len(d.VolumeGroups)+len(d.MirroredDisks) > 0}
		for _, r := range list {
			next.Resource = r
			if r.All == nil && (r.FileSystem != nil || !BehindMirror(d, r)) { // a volume group's file systems may be unknown until the start has imported it
				c.items = append(c.items, next)
			}
			if router, ok := executor.RouterOf(r); ok {
				c.items = append(c.items, item{Resource: router})
			}
			if r.IP == nil && !running[resources.Key(r)] {
				next.afterOthers = true
				next.afterService = next.afterService || r.App != nil
				next.afterScript = next.afterScript || r.Kind == executor.KindApplication
				next.afterDisks = next.afterDisks || r.VolumeGroup != nil || r.Disk != nil || r.Mirror != nil || r.App != nil
			}
		}
	}
	return c
}

// Agents checks those applications run by agents or systemd that wanted accepts. With validate, agents also run their
// own validation, as root and with the parameters of the definition.
func (c *Checker) Agents(ctx context.Context, validate bool, wanted func(application string) bool) []Finding {
	var units, others []item
	for _, it := range c.items {
		switch {
		case it.App == nil || it.App.Agent == "" || !wanted(it.Name):
		case c.surveyed(it):
			units = append(units, it)
		default:
			others = append(others, it)
		}
	}
	var out []Finding
	for i, report := range c.survey(ctx, units) {
		out = append(out, c.ofReport(units[i], report)...)
	}
	results := resources.SideBySide(resourcesOf(others), func(r executor.Resource) executor.Result {
		if validate {
			return executor.Result{Err: c.validate(ctx, r)}
		}
		return executor.Result{Err: c.fit(ctx, r)}
	})
	for i, res := range results {
		out = append(out, c.ofError(others[i], res.Err)...)
	}
	return out
}

// Group runs all checks of one group's resources.
func (c *Checker) Group(ctx context.Context, group string) []Finding {
	g := c.d.Group(group)
	out := c.Agents(ctx, true, func(name string) bool {
		return slices.Contains(g.Applications, name) || slices.Contains(g.ServiceIPs, name)
	})
	for _, it := range c.items {
		switch {
		case it.Group != group, it.Routes:
		case it.App != nil && it.App.Agent != "":
			out = append(out, c.ofError(it, c.helpers(it.App))...)
		default:
			out = append(out, c.ofError(it, c.quick(ctx, it))...)
		}
	}
	return out
}

func resourcesOf(items []item) []executor.Resource {
	out := make([]executor.Resource, len(items))
	for i, it := range items {
		out[i] = it.Resource
	}
	return out
}

// surveyed reports whether a survey checks the item. Only systemd units have one.
func (c *Checker) surveyed(it item) bool {
	_, ok := c.executors[it.Kind].(executor.Surveyor)
	return ok
}

func (c *Checker) survey(ctx context.Context, units []item) []executor.Report {
	if len(units) == 0 {
		return nil
	}
	return c.executors[units[0].Kind].(executor.Surveyor).Survey(ctx, resourcesOf(units))
}

func (c *Checker) validate(ctx context.Context, r executor.Resource) error {
	x := c.executors[r.Kind]
	if x == nil {
		return fmt.Errorf("this system cannot manage %s %s", r.Kind, r.Name)
	}
	return x.Validate(ctx, r)
}

// fit checks that an agent is installed and accepts its parameters, without running it.
func (c *Checker) fit(ctx context.Context, r executor.Resource) error {
	if x, ok := c.executors[r.Kind].(executor.Fitter); ok {
		return x.Fit(ctx, r)
	}
	return nil
}

// quick runs the part of an item's check that needs no agent and no tool of the volume manager.
func (c *Checker) quick(ctx context.Context, it item) error {
	switch {
	case it.Kind == executor.KindApplication:
		return errors.Join(c.scripts(ctx, it.Resource), c.helpers(it.App))
	case it.App != nil:
		return errors.Join(c.fit(ctx, it.Resource), c.helpers(it.App))
	case it.FileSystem != nil && (it.afterDisks || c.absent.has(it.FileSystem.Device)):
		return executor.CheckMountPoint(it.FileSystem) // the device comes with the group
	}
	return c.validate(ctx, it.Resource)
}

func (c *Checker) scripts(ctx context.Context, r executor.Resource) error {
	start, stop := r.App.StartScript, r.App.StopScript
	if c.absent.has(start) || c.absent.has(stop) {
		return errors.Join(c.program("start script", start), c.program("stop script", stop))
	}
	if err := c.validate(ctx, r); err != nil || r.App.Detached { // a detached script needs no #! line
		return err
	}
	return errors.Join(collect.CheckInterpreter(start), collect.CheckInterpreter(stop))
}

// startEvents are the events of a takeover whose commands can make it fail.
var startEvents = []string{"rg_move_acquire", "start_server"}

// helpers checks the other programs that an application needs to start.
func (c *Checker) helpers(app *cluster.ApplicationController) error {
	var errs []error
	for _, m := range c.d.MonitorsOf(app) {
		errs = append(errs, c.program("method of monitor "+m.Name, m.MonitorMethod))
	}
	for _, event := range startEvents {
		if e := c.d.EventCommands(event); e != nil && e.FailOnError {
			for _, path := range e.Pre {
				errs = append(errs, c.program("pre-command of "+event, path))
			}
		}
	}
	return errors.Join(errs...)
}

func (c *Checker) program(what, path string) error {
	if path == "" || c.absent.has(path) {
		return nil
	}
	if err := executor.CheckScript(path); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return collect.CheckInterpreter(path)
}

// logTime matches the timestamp that agents put before their messages. If it were kept, each check would change the
// text of a concern.
var logTime = regexp.MustCompile(`[A-Z][a-z]{2} +\d+ \d\d:\d\d:\d\d `)

// ofError converts a check's error into findings about a takeover.
func (c *Checker) ofError(it item, err error) []Finding {
	if err == nil {
		return nil
	}
	f := Finding{Kind: NotReady, Resource: it.Resource, Why: logTime.ReplaceAllString(err.Error(), "")}
	f.Fix, _ = errors.AsType[executor.Fix](err)
	missing, isMissing := errors.AsType[*executor.MissingError](err)
	rejected, isRejected := errors.AsType[*executor.RejectedError](err)
	if isMissing {
		f.Missing = missing.Path
	}
	switch {
	case errors.Is(err, executor.ErrTimeout), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		f.Kind = Unanswered
	case it.mayComeLater():
		f.Kind = Undecidable
	case isMissing && c.absent.has(missing.Path), isRejected && c.absent.explains(it, rejected.Output):
		f.Kind = Undecidable
	case isRejected && rejected.MayStart:
		f.Kind, f.Advice = Doubtful, "Correct the parameters; if the application works as it is, add a waiver"
	}
	return []Finding{f}
}

var warningKinds = map[executor.WarningKind]Kind{executor.StartsAtBoot: StartsAtBoot,
	executor.StartsWithOther: StartsWithOther, executor.NoProcess: NotMonitored}

func (c *Checker) ofReport(it item, report executor.Report) []Finding {
	out := c.ofError(it, report.Err)
	watched := slices.ContainsFunc(c.d.MonitorsOf(it.App), func(m cluster.ApplicationMonitor) bool {
		return m.Type != "agent" && m.Mode != "startup"
	})
	for _, w := range report.Warnings {
		if w.Kind != executor.NoProcess || !watched {
			out = append(out, Finding{Kind: warningKinds[w.Kind], Resource: it.Resource, Why: w.Why, Advice: w.Advice, Command: w.Command, Down: w.Down})
		}
	}
	return out
}
