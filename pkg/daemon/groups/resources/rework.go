package resources

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Rework is the plan for a change of a running group, with its parts resolved for one node.
type Rework struct {
	reconfig.Plan
	Resource map[*reconfig.Part]executor.Resource
}

// Resolve maps the parts of a plan to resources on the node.
func Resolve(plan reconfig.Plan, group, node string) (Rework, error) {
	out := Rework{Plan: plan, Resource: map[*reconfig.Part]executor.Resource{}}
	byKey := map[*cluster.Definition]map[string]executor.Resource{}
	for _, p := range plan.Parts {
		if byKey[p.From] == nil {
			list, err := Of(p.From, p.From.Group(group), node)
			if err != nil {
				return out, err
			}
			byKey[p.From] = map[string]executor.Resource{}
			for _, r := range list {
				byKey[p.From][Key(r)] = r
			}
		}
		out.Resource[p] = byKey[p.From][p.Key]
	}
	return out, nil
}

// Check reports the faults that this node can detect in the resources that the plan starts, while the group still runs.
// It changes nothing. Resources are validated only if the plan stops something.
func (w Rework) Check(ctx context.Context, executors executor.Registry) error {
	ctx, cancel := iostall.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var errs []error
	for _, p := range w.Stop {
		errs = append(errs, w.checkUncovered(executors, p))
	}
	for _, p := range w.Start {
		errs = append(errs, w.checkHidden(ctx, executors, p))
		if len(w.Stop) > 0 && p.Checkable() {
			errs = append(errs, checkOne(ctx, executors, w.Resource[p], p.Fate == reconfig.Added))
		}
	}
	return errors.Join(errs...)
}

// checkHidden refuses to mount a new file system over files while an application keeps running. The application would
// write partly to its hidden files and partly to the new disk, which ruins a database.
func (w Rework) checkHidden(ctx context.Context, executors executor.Registry, p *reconfig.Part) error {
	r := w.Resource[p]
	hider, ok := executors[r.Kind].(executor.Hider)
	app := slices.IndexFunc(w.Parts, func(o *reconfig.Part) bool {
		return w.Resource[o].App != nil && o.Fate == reconfig.Kept && o.For == nil
	})
	if !ok || app < 0 || p.Fate != reconfig.Added || r.FileSystem == nil {
		return nil
	}
	file := hider.Hides(r)
	if file == "" || executors[r.Kind].Probe(ctx, r).Status == executor.Running { // the files are then its own
		return nil
	}
	return fmt.Errorf("file system %s would hide files such as %s while %s is running. Stop the group first "+
		"(clmgr offline resource_group %s), copy the files to the new disk if they are needed, and repeat the change",
		r.Name, file, w.Parts[app].Name, r.Group)
}

// checkUncovered refuses to unmount a file system for good if a service would go on with the files beneath it. They are
// usually the copy from before the cluster, so a database would serve old data and accept writes to it.
func (w Rework) checkUncovered(executors executor.Registry, p *reconfig.Part) error {
	r := w.Resource[p]
	x, ok := executors[r.Kind].(executor.Uncoverer)
	if !ok || p.Fate != reconfig.Gone {
		return nil
	}
	user := w.nextUser(p)
	if user == "" {
		return nil
	}
	file := x.Uncovers(r)
	covers := func(o *reconfig.Part) bool {
		next := w.Resource[o]
		if next.All != nil { // its mount points are unknown until it starts
			return o.Fate == reconfig.Added
		}
		return o.Fate == reconfig.Added && next.FileSystem != nil && (strings.HasPrefix(file, next.FileSystem.MountPoint+"/") ||
			r.FileSystem != nil && r.FileSystem.MountPoint == next.FileSystem.MountPoint)
	}
	if file == "" || slices.ContainsFunc(w.Start, covers) {
		return nil
	}
	return fmt.Errorf("releasing %s would uncover this node's own files such as %s, and %s would go on with that old data. Stop the group first "+
		"(clmgr offline resource_group %s), replace or remove those files on each node, and repeat the change", p.Name, file, user, r.Group)
}

// nextUser names something that may open files at a released part's place after the change, or returns "".
func (w Rework) nextUser(p *reconfig.Part) string {
	for _, o := range w.Start {
		if r := w.Resource[o]; r.App != nil || r.Export != nil {
			return o.Name
		}
	}
	for _, d := range p.From.Dependencies {
		if d.Parent == w.Resource[p].Group {
			return "group " + d.Child
		}
	}
	return ""
}

// checkOne validates new resources, and applications, whose programs may have disappeared while they ran. It skips the
// resource for all file systems of a volume group, whose validation also rejects things that do not prevent a start.
func checkOne(ctx context.Context, executors executor.Registry, r executor.Resource, added bool) error {
	x := executors[r.Kind]
	if x == nil {
		return fmt.Errorf("this system cannot manage %s %s", r.Kind, r.Name)
	}
	if r.All != nil || r.App == nil && !added {
		return nil
	}
	err := x.Validate(ctx, r)
	if rejected, ok := errors.AsType[*executor.RejectedError](err); ok && rejected.MayStart {
		err = nil // only a warning, as when the application was added
	}
	if c, ok := x.(executor.ContentChecker); ok && err == nil {
		return c.CheckContent(ctx, r)
	}
	return err
}

// CheckNewDisks returns an error if a file system that the plan adds could not be mounted. Such a change stops nothing,
// but reverting it would restart the applications, which by then count as its users.
func (w Rework) CheckNewDisks(ctx context.Context, executors executor.Registry) error {
	var errs []error
	for _, p := range w.Start {
		if r := w.Resource[p]; len(w.Stop) == 0 && p.Fate == reconfig.Added && r.FileSystem != nil && p.Checkable() {
			errs = append(errs, checkOne(ctx, executors, r, true))
		}
	}
	return errors.Join(errs...)
}

// Remounted lists the file systems of a group that stay mounted although their type or options change.
func Remounted(old, d *cluster.Definition, group string) []executor.Resource {
	var out []executor.Resource
	for _, name := range d.Group(group).FileSystems {
		was, is := old.FileSystem(name), d.FileSystem(name)
		if was != nil && is != nil && cluster.FileSystemKey(was) == cluster.FileSystemKey(is) && (was.Type != is.Type || was.Options != is.Options) {
			out = append(out, executor.Resource{Kind: executor.KindFileSystem, Name: name, Group: group, FileSystem: is, Definition: d})
		}
	}
	return out
}

// CheckNextMounts returns an error if those file systems could not be mounted again. Otherwise the next takeover would
// be the first to find the mistake.
func CheckNextMounts(ctx context.Context, executors executor.Registry, list []executor.Resource) error {
	var errs []error
	for _, r := range list {
		if c, ok := executors[r.Kind].(executor.ContentChecker); ok {
			errs = append(errs, c.CheckContent(ctx, r))
		}
	}
	return errors.Join(errs...)
}
