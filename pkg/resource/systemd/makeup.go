package systemd

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Describer = (*Units)(nil)

// watchStart records what the unit's start opens. The caller calls the result when the start has ended.
func (x *Units) watchStart(u unit) (started func()) {
	if x.o.Opens == nil || u.otherRoot {
		return func() {}
	}
	last, _, _ := x.starts.Load(u.name) // one that cannot be read is not whole
	started, err := x.o.Opens.Watch(u.id, func(r opens.Record) { x.starts.Save(u.name, r.Replacing(last)) })
	if err != nil { // the evidence says that no start was watched
		x.log.Debug("the start of a unit cannot be watched", "unit", u.name, "cause", err.Error())
		return func() {}
	}
	return started
}

// Describe asks systemd, and adds what the last start in this boot has opened.
func (x *Units) Describe(ctx context.Context, r executor.Resource) (executor.Makeup, error) {
	name, err := unitOf(r)
	if err != nil {
		return executor.Makeup{}, err
	}
	list, err := x.showAll(ctx, surveyScope, askTimeout, []string{name})
	if err != nil {
		return executor.Makeup{}, err
	}
	u := list[0]
	m := executor.Makeup{Processes: func() []int { return x.processesOf(u) }, Made: u.made, Variables: u.variables(), CommandLine: u.commandLine,
		Settings: slices.Concat(u.environment, x.ownFiles(u))}
	if u.otherRoot {
		return m, nil
	}
	for _, path := range x.neededFiles(u) {
		if strings.HasPrefix(path, "/etc/") {
			m.Settings = append(m.Settings, path)
		}
	}
	if len(u.requires) == 0 { // another service may make them
		m.Places = u.places
	}
	if m.Programs = slices.Concat(u.programs, u.later); filepath.IsAbs(u.fragment) && !strings.HasPrefix(u.fragment, "/run/") {
		m.Read = []string{u.fragment}
	}
	required, _ := x.showAll(ctx, surveyScope, askTimeout, u.requires) // readiness reports one that systemd cannot load
	for _, other := range required {
		if m.Settings = append(m.Settings, x.ownFiles(other)...); !other.ownRoot {
			m.Read = append(m.Read, other.programs...)
		}
	}
	if start, found, _ := x.starts.Load(u.name); found { // one that cannot be read counts as not watched
		m.AddStart(start)
	}
	return m, nil
}

// ownFiles lists where an administrator replaces or amends the unit, whether or not anybody has.
func (x *Units) ownFiles(u unit) []string {
	names := []string{u.id}
	if template, _, instance := strings.Cut(u.id, "@"); instance {
		names = append(names, template+"@"+filepath.Ext(u.id))
	}
	var out []string
	for _, name := range names {
		out = append(out, filepath.Join("/etc/systemd/system", name), filepath.Join("/etc/systemd/system", name+".d"))
	}
	return out
}

func (x *Units) processesOf(u unit) []int {
	if u.cgroup == "" || u.cgroup == "/" {
		return nil
	}
	for _, dir := range cgroupDirs(x.o.Cgroups, u.cgroup) {
		if pids := executor.ProcessesIn(dir); len(pids) > 0 {
			return pids
		}
	}
	return nil
}

// cgroupDirs lists where a unit's cgroup may be, in the unified, the old and the hybrid hierarchy.
func cgroupDirs(root, cgroup string) []string {
	cgroup = filepath.Clean("/" + cgroup)
	return []string{filepath.Join(root, cgroup), filepath.Join(root, "systemd", cgroup), filepath.Join(root, "unified", cgroup)}
}
