package systemd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Preflighter = (*Units)(nil)

// maxNearNames bounds the units that are offered for a mistyped one.
const maxNearNames = 5

// Preflight finds the intended unit, and anything besides the cluster that runs or starts it. It omits whatever systemd
// does not answer, because Validate reports that.
func (x *Units) Preflight(ctx context.Context, r executor.Resource) executor.Preflight {
	name, err := unitOf(r)
	if err != nil {
		return executor.Preflight{}
	}
	p, u := x.meant(ctx, name)
	if len(p.Instead) == 1 {
		u, _ = x.showOne(ctx, p.Instead[0])
	}
	if why := essential(u); why != "" && !p.Missing {
		return executor.Preflight{Refused: why}
	}
	p.Instead = asAgents(p.Instead)
	if u.load != "loaded" {
		return p
	}
	p.Steps, p.User = x.releaseSteps(ctx, u), u.user
	p.Running = u.active != "inactive" && u.active != "failed"
	p.Files = append([]string{u.fragment}, u.programs...)
	if pg := debianPostgreSQL.FindStringSubmatch(u.name); pg != nil { // the unit and its program come from a shared package
		p.User, p.Files = "postgres", []string{"/usr/lib/postgresql/" + pg[1] + "/bin/postgres"}
	}
	if u.oneshot && !p.Umbrella {
		p.Steps = append(p.Steps, executor.Step{Optional: true,
			Problem: fmt.Sprintf("the unit %s has Type=oneshot: systemd watches no process of it, so give the group a MONITOR", u.name)})
	}
	return p
}

func (x *Units) showOne(ctx context.Context, name string) (unit, bool) {
	list, err := x.showAll(ctx, surveyScope, askTimeout, []string{name})
	if err != nil {
		return unit{}, false
	}
	return list[0], true
}

// meant suggests units to use instead of the named one, if any, and returns the named one if it is installed.
func (x *Units) meant(ctx context.Context, name string) (executor.Preflight, unit) {
	if strings.Contains(name, "@.") {
		return executor.Preflight{Why: name + " is a template, and only its instances can run", Instead: x.instances(ctx, name)}, unit{}
	}
	u, ok := x.showOne(ctx, name)
	switch {
	case !ok:
		return executor.Preflight{}, unit{}
	case u.load == "not-found", strings.Contains(name, "@") && slices.ContainsFunc(x.neededFiles(u), x.missing):
		return executor.Preflight{Missing: true, Why: "the unit " + name + " is not installed", Instead: x.nearNames(ctx, name)}, unit{}
	case u.id != "" && u.id != name:
		// systemctl disable removes the aliases that it created, and refuses to act on others.
		return executor.Preflight{Why: fmt.Sprintf("%s is only another name of %s", name, u.id), Instead: []string{u.id}}, u
	}
	if parts := x.partsOf(ctx, u); len(parts) > 0 {
		return executor.Preflight{Umbrella: true, Instead: parts,
			Why: name + " only starts other units and has no process of its own, so a failure would go unnoticed"}, u
	}
	return executor.Preflight{}, u
}

// partsOf lists the units for which this one is only an umbrella. systemd knows of a part only while it is loaded.
func (x *Units) partsOf(ctx context.Context, u unit) []string {
	idle := !slices.ContainsFunc(u.programs, func(path string) bool { return filepath.Base(path) != "true" })
	if !u.oneshot || !idle {
		return nil
	}
	parts := slices.Concat(u.parts, x.instances(ctx, strings.TrimSuffix(u.name, ".service")+"@.service"))
	slices.Sort(parts)
	return slices.Compact(parts)
}

// instances lists the instances of a template that systemd has loaded, or that Debian's PostgreSQL has configured.
func (x *Units) instances(ctx context.Context, template string) []string {
	if template != "postgresql@.service" {
		return x.list(ctx, "list-units", "--all", "--state=loaded", "--", strings.Replace(template, "@.", "@*.", 1))
	}
	var names []string
	files, _ := filepath.Glob(filepath.Join(x.o.Root, "/etc/postgresql/*/*/postgresql.conf")) // fails only for a bad pattern
	for _, file := range files {
		dir := filepath.Dir(file)
		names = append(names, "postgresql@"+filepath.Base(filepath.Dir(dir))+"-"+filepath.Base(dir)+".service")
	}
	return names
}

// list returns the first column of one of systemctl's tables.
func (x *Units) list(ctx context.Context, op string, args ...string) []string {
	c := x.command(surveyScope, op, askTimeout, append([]string{"--no-legend", "--plain", "--full"}, args...))
	c.Unrecorded, c.OutputLimit = true, 1<<20
	o := x.o.Runner.Run(ctx, c)
	if o.Err != nil {
		return nil
	}
	var names []string
	for line := range strings.Lines(o.Output) {
		if fields := strings.Fields(line); len(fields) > 0 {
			names = append(names, fields[0])
		}
	}
	return names
}

// nearNames lists installed units that a mistyped name may refer to. It omits aliases, and replaces an umbrella with
// its parts.
func (x *Units) nearNames(ctx context.Context, name string) []string {
	kind := filepath.Ext(name)
	stem, _, _ := strings.Cut(strings.TrimSuffix(name, kind), "@")
	var stems, near []string
	for _, file := range x.list(ctx, "list-unit-files", "--type="+kind[1:]) {
		stems = append(stems, strings.TrimSuffix(file, kind))
	}
	nearest := strings.TrimSuffix(cluster.Nearest(stem, stems), "@")
	for _, other := range stems {
		alike := strings.TrimSuffix(other, "@") == nearest || len(stem) > 2 && strings.HasPrefix(other, stem)
		switch {
		case !alike, len(near) >= maxNearNames:
		case strings.HasSuffix(other, "@"):
			near = append(near, x.instances(ctx, other+kind)...)
		default:
			if u, ok := x.showOne(ctx, other+kind); ok && u.load == "loaded" && len(x.partsOf(ctx, u)) == 0 {
				near = append(near, u.id)
			}
		}
	}
	slices.Sort(near)
	return slices.DeleteFunc(slices.Compact(near), func(other string) bool { return other == name || essential(unit{name: other}) != "" })
}

// releaseSteps returns the steps that stop a unit and prevent anything else from starting it.
func (x *Units) releaseSteps(ctx context.Context, u unit) []executor.Step {
	var steps []executor.Step
	for _, name := range u.triggeredBy {
		if t, ok := x.showOne(ctx, name); ok && (t.active == "active" || t.file == "enabled") {
			steps = append(steps, executor.Step{Problem: fmt.Sprintf("%s starts %s even while another node runs the group", name, u.name),
				Command: "systemctl disable --now " + executor.ShellWord(name)})
		}
	}
	u.triggeredBy = nil
	if u.file == "enabled" {
		steps = append(steps, executor.Step{Problem: fmt.Sprintf("systemd starts %s at boot, even while another node runs the group", u.name),
			Command: "systemctl disable " + executor.ShellWord(u.name)})
		// Check what would still start it afterwards.
		u.file, u.wantedBy = "disabled", slices.DeleteFunc(u.wantedBy, func(name string) bool { return strings.HasSuffix(name, ".target") })
		if len(x.generatedLinks(u.name)) > 0 && debianPostgreSQL.MatchString(u.name) {
			u.file = "enabled-runtime"
		}
	}
	for _, w := range x.startWarnings(u, x.related(ctx, []unit{u})) {
		// An upgrade of Debian's package starts postgresql.service, and with it every database that is tied to it.
		needed := w.Kind == executor.StartsAtBoot || debianPostgreSQL.MatchString(u.name)
		steps = append(steps, executor.Step{Problem: w.Why, Command: w.Command, Optional: !needed})
	}
	if u.active != "inactive" && u.active != "failed" {
		steps = append(steps, executor.Step{Problem: u.name + " is running; the cluster will start it on one node",
			Command: "systemctl stop " + executor.ShellWord(u.name)})
	}
	return steps
}
