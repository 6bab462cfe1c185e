package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// surveyScope keeps a survey apart from the actions on any one unit.
var surveyScope = executor.Scope{Kind: "survey", Name: "units"}

// Validate checks that systemd could start the unit. A unit that is enabled at boot is valid: Survey warns of it.
func (x *Units) Validate(ctx context.Context, r executor.Resource) error {
	return x.Survey(ctx, []executor.Resource{r})[0].Err
}

func (x *Units) validate(r executor.Resource, u unit, related map[string]unit) error {
	if why := essential(u); why != "" {
		return fmt.Errorf("application %s: %s", r.Name, why)
	}
	if err := x.loaded(r, u); err != nil {
		return err
	}
	if u.refusesStart {
		return fmt.Errorf("application %s: the unit %s cannot be started, because it has RefuseManualStart=yes", r.Name, u.name)
	}
	for _, path := range u.programs {
		if !u.ownRoot && x.missing(path) {
			return &executor.MissingError{Path: path,
				Err: fmt.Errorf("application %s: the unit %s runs %s, which does not exist; install it on this node", r.Name, u.name, path)}
		}
	}
	for _, path := range append(x.neededFiles(u), u.settings...) {
		if x.missing(path) {
			return &executor.MissingError{Path: path,
				Err: fmt.Errorf("application %s: the unit %s starts only if %s exists; check the unit's name, or create the file on this node", r.Name, u.name, path)}
		}
	}
	for _, name := range u.requires {
		if other, known := related[name]; known && other.active != "active" {
			if err := x.loaded(r, other); err != nil {
				return fmt.Errorf("%w (%s requires it)", err, u.name)
			}
		}
	}
	return nil
}

// loaded returns an error if systemd has no usable unit of that name. A previously loaded unit does not count once its
// file is gone or masked, because a start makes systemd reread the files.
func (x *Units) loaded(r executor.Resource, u unit) error {
	link := filepath.Join("/etc/systemd/system", u.name)
	target, _ := os.Readlink(filepath.Join(x.o.Root, link))
	switch {
	case u.file == "masked-runtime":
		return fmt.Errorf("application %s: the unit %s is masked; %w", r.Name, u.name, executor.Fix("systemctl unmask --runtime "+u.name))
	case u.load == "masked", u.file == "masked", target == os.DevNull:
		return fmt.Errorf("application %s: the unit %s is masked; %w", r.Name, u.name, executor.Fix("systemctl unmask "+u.name))
	case u.load == "not-found", u.outdated && u.fragment != "" && x.missing(u.fragment):
		missing := &executor.MissingError{Err: fmt.Errorf("application %s: systemd does not know unit %s; install it on this node", r.Name, u.name)}
		if target != "" { // created by systemctl link
			missing.Path = link
		}
		return missing
	case u.load != "loaded":
		return fmt.Errorf("application %s: systemd cannot load the unit %s (%s): %s", r.Name, u.name, u.load, u.error)
	}
	return nil
}

func (x *Units) missing(path string) bool {
	_, err := os.Stat(filepath.Join(x.o.Root, path))
	return errors.Is(err, os.ErrNotExist)
}

// Survey checks all units with one call of systemctl, and one more for the units that they require or that start them.
func (x *Units) Survey(ctx context.Context, list []executor.Resource) []executor.Report {
	reports := make([]executor.Report, len(list))
	units, err := x.showResources(ctx, list)
	if err != nil {
		for i, r := range list {
			if len(list) > 1 && ctx.Err() == nil && !errors.Is(err, executor.ErrTimeout) {
				reports[i] = x.Survey(ctx, list[i:i+1])[0] // one name that systemctl refuses fails the whole call
				continue
			}
			reports[i] = executor.Report{Status: executor.Unknown, Err: fmt.Errorf("application %s: %w", r.Name, err)}
		}
		return reports
	}
	related := x.related(ctx, units)
	for i, u := range units {
		res := x.resultOf(list[i], u)
		if u.active == "activating" { // it is about to run, or is in a restart loop
			res.Status = executor.Running
		}
		reports[i] = executor.Report{Err: x.validate(list[i], u, related), Status: res.Status, Detail: res.Detail,
			Names: asAgents(u.names), StopsToo: asAgents(slices.Concat(u.requiredBy, u.boundBy, u.parts)),
			Warnings: slices.Concat(x.startWarnings(u, related), x.processWarnings(ctx, list[i], u))}
	}
	return reports
}

func (x *Units) showResources(ctx context.Context, list []executor.Resource) ([]unit, error) {
	names := make([]string, len(list))
	for i, r := range list {
		var err error
		if names[i], err = unitOf(r); err != nil {
			return nil, err
		}
	}
	return x.showAll(ctx, surveyScope, askTimeout, names)
}

func asAgents(names []string) []string {
	var out []string
	for _, name := range names {
		out = append(out, cluster.AgentSystemd+":"+name)
	}
	return out
}

// startersOf lists the units that start this one. systemd names only those that it has loaded, so the links that
// generators have made are read too.
func (x *Units) startersOf(u unit) []string {
	names := slices.Concat(u.wantedBy, u.requiredBy, u.triggeredBy)
	if u.file == "enabled-runtime" {
		names = append(names, x.generatedLinks(u.name)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// generatedLinks lists the units to which a generator has tied this one. Generators do so again at each boot.
func (x *Units) generatedLinks(name string) []string {
	var out []string
	dirs, _ := filepath.Glob(filepath.Join(x.o.Root, "/run/systemd/generator*/*.*.*")) // fails only for a bad pattern
	for _, dir := range dirs {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			out = append(out, strings.TrimSuffix(filepath.Base(dir), filepath.Ext(dir)))
		}
	}
	return out
}

// related queries the units that start any of these, or that they require. It returns nil if systemd does not answer.
func (x *Units) related(ctx context.Context, units []unit) map[string]unit {
	var names []string
	for _, u := range units {
		names = append(names, u.requires...)
		if u.file != "enabled" {
			names = append(names, x.startersOf(u)...)
		}
	}
	slices.Sort(names)
	list, err := x.showAll(ctx, surveyScope, askTimeout, slices.Compact(names))
	if err != nil {
		return nil
	}
	out := map[string]unit{}
	for _, u := range list {
		out[u.name] = u
	}
	return out
}

func (u unit) startsAtBoot() bool {
	return u.file == "enabled" || strings.HasSuffix(u.name, ".target") && u.active == "active"
}

// debianPostgreSQL matches the unit of one database cluster, which Debian's generator enables by its start.conf.
var debianPostgreSQL = regexp.MustCompile(`^postgresql@([0-9.]+)-([\w.-]+)\.service$`)

// startWarnings warns of anything besides the cluster that starts the unit.
func (x *Units) startWarnings(u unit, related map[string]unit) []executor.Warning {
	w := executor.Warning{Kind: executor.StartsAtBoot, Advice: "Disable the unit on " + executor.ThisNode, Command: "systemctl disable " + u.name}
	if u.file == "enabled" {
		w.Why = fmt.Sprintf("the unit %s is enabled, so systemd starts it at boot even while another node runs the group", u.name)
		return []executor.Warning{w}
	}
	all := x.startersOf(u)
	early := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !related[name].startsAtBoot() })
	generated := u.file == "enabled-runtime" && len(x.generatedLinks(u.name)) > 0
	switch {
	case u.file == "enabled-runtime" && !generated && len(all) == 0:
		return nil
	case u.file == "enabled-runtime" && (!generated || len(early) == 0): // links in /run do not survive a boot
		w.Kind = executor.StartsWithOther
		w.Why = fmt.Sprintf("the unit %s is wanted by %s. It does not start at boot, but starts whenever that unit is started",
			u.name, strings.Join(all, ", "))
	case len(early) > 0:
		w.Why = fmt.Sprintf("the unit %s is wanted by %s, so systemd starts it at boot even while another node runs the group",
			u.name, strings.Join(early, ", "))
	default:
		return nil
	}
	switch pg := debianPostgreSQL.FindStringSubmatch(u.name); {
	case generated && pg != nil:
		w.Advice = "Set the database to manual start on " + executor.ThisNode
		w.Command = fmt.Sprintf("echo manual >/etc/postgresql/%s/%s/start.conf; systemctl daemon-reload", pg[1], pg[2])
	case u.file == "enabled-runtime" && !generated:
		w.Command = "systemctl disable --runtime " + u.name
	case u.file == "generated" && strings.HasSuffix(u.name, ".service"): // an init script, which systemctl can disable
	case len(early) > 0 && !strings.HasSuffix(early[0], ".target"):
		w.Advice, w.Command = "Disable "+early[0]+" on "+executor.ThisNode+", or remove its dependency on the unit", "systemctl disable "+early[0]
	default:
		w.Advice, w.Command = "Change the configuration that ties the two units together", "systemctl list-dependencies --reverse "+u.name
	}
	return []executor.Warning{w}
}

// processWarnings finds a service that stays active whatever happens, because systemd has no process to watch.
func (x *Units) processWarnings(ctx context.Context, r executor.Resource, u unit) []executor.Warning {
	if u.active != "active" || u.sub != "exited" {
		return nil
	}
	w := executor.Warning{Kind: executor.NoProcess,
		Why:    fmt.Sprintf("the unit %s is active (exited): systemd watches no process of it, and would not notice a failure", u.name),
		Advice: "Add a monitor of type process or custom", Command: "clmgr help add application_monitor"}
	if parts := x.partsOf(ctx, u); len(parts) > 0 {
		list, err := x.showAll(ctx, surveyScope, askTimeout, parts)
		u.parts = parts
		w.Down = err == nil && !slices.ContainsFunc(list, func(p unit) bool { return p.active != "inactive" && p.active != "failed" })
	}
	if len(u.parts) > 0 {
		w.Why += ". Its parts are " + strings.Join(u.parts, ", ")
		w.Advice = "Use the unit that runs the service instead, or add a monitor of type process or custom"
	}
	if w.Down {
		w.Why += ", and none of them runs"
	}
	if len(u.parts) == 1 {
		w.Command = fmt.Sprintf("clmgr modify application_controller %s AGENT=systemd:%s", r.Name, u.parts[0])
	}
	return []executor.Warning{w}
}
