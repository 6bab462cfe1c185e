package testtool

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// The trial of spare disks. Each node in turn uses a volume group on the disk and loses it to the next node, as in a
// takeover. What counts is the mark that the second node then reads, and not what a command says.

const (
	rpcTrialStep = "disk-trial-step"
	rpcTrialKeys = "disk-trial-keys"
	stepLimit    = 5 * time.Minute
)

var errNotAIX = errors.New("this node's system cannot take disks away; that needs AIX. On Linux, use a fence device with STORAGE=yes")

type stepOrder struct {
	Step executor.TrialStep `json:"step"`
	Disk string             `json:"disk"`
	Mark string             `json:"mark,omitempty"`
}

// A stepAnswer carries a failure as a value, so that it is not confused with a call that did not arrive.
type stepAnswer struct {
	Read   string            `json:"read,omitempty"`
	Keys   map[string]string `json:"keys,omitempty"`
	Failed string            `json:"failed,omitempty"`
}

// A stepFailure says that a node has tried a step, and failed.
type stepFailure struct{ node, why string }

func (f stepFailure) Error() string { return "on " + f.node + ": " + f.why }

func (a stepAnswer) with(err error) (stepAnswer, error) {
	if err != nil {
		a.Failed = err.Error()
	}
	return a, nil
}

func (d *Drill) serveStep(ctx context.Context, _ string, o stepOrder) (stepAnswer, error) {
	if d.needs.Disks == nil {
		return stepAnswer{}, errNotAIX
	}
	read, err := d.needs.Disks.Try(ctx, o.Step, o.Disk, o.Mark)
	if ctx.Err() != nil { // a write that hangs has not been refused
		return stepAnswer{}, context.Cause(ctx)
	}
	return stepAnswer{Read: read}.with(err)
}

func (d *Drill) serveKeys(ctx context.Context, _ string, v cluster.VolumeGroup) (stepAnswer, error) {
	if d.needs.Disks == nil {
		return stepAnswer{}, errNotAIX
	}
	keys, err := d.needs.Disks.Keys(ctx, executor.Resource{Kind: executor.KindVolumeGroup, Name: v.Name, VolumeGroup: &executor.VolumeGroup{VolumeGroup: v}})
	return stepAnswer{Keys: keys}.with(err)
}

func send[Q stepOrder | cluster.VolumeGroup](ctx context.Context, d *Drill, node, rpc string, q Q) (stepAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	a, err := member.Ask[stepAnswer](ctx, d.Member, node, rpc, q)
	if err == nil && a.Failed != "" {
		err = stepFailure{node, a.Failed}
	}
	return a, err
}

// tryDisks answers api.TestDisks. The last result stays in force unless this trial passes, or fails in a takeover.
func (d *Drill) tryDisks(ctx context.Context, spare []string) api.RemoteResult {
	if !d.trying.TryLock() {
		return cspoc.Refused("another trial of disks is running")
	}
	defer d.trying.Unlock()
	nodes := trialNodes(d.View().Definition)
	disks, err := d.prepareTrial(ctx, nodes, spare)
	if err != nil {
		return cspoc.Refused("%s", phrase.OneLine(err.Error()))
	}
	findings, disproved := d.checkVolumeGroups(ctx), false
	for _, disk := range disks {
		for i, loser := range nodes {
			f, unsafe := d.tryPair(ctx, disk, loser, nodes[(i+1)%len(nodes)])
			disproved = disproved || unsafe
			if findings = append(findings, f); !f.Passed {
				break
			}
		}
	}
	result := &state.DiskTrial{By: d.Name()}
	if !slices.ContainsFunc(findings, func(f api.DiskFinding) bool { return !f.Passed }) {
		result.Nodes = nodes
	} else if !disproved {
		return answer(findings)
	}
	if r, err := d.Report(ctx, &state.Command{DiskTrial: result}); err != nil || r.Refused != "" {
		findings = append(findings, api.DiskFinding{Subject: "result", Saw: "it could not be recorded: " + cmp.Or(r.Refused, fmt.Sprint(err))})
	}
	return answer(findings)
}

// trialNodes lists the nodes that may hold volume groups, or all that may hold groups if there are none yet.
func trialNodes(def *cluster.Definition) []string {
	nodes := slices.DeleteFunc(def.ServingNodes(), func(node string) bool {
		return !slices.ContainsFunc(def.ResourceGroups, func(g cluster.ResourceGroup) bool { return g.Has(node) && len(g.VolumeGroups) > 0 })
	})
	if len(nodes) == 0 {
		return def.ServingNodes()
	}
	return nodes
}

// prepareTrial returns the IDs of the spare disks, if they are unused and the trial can run.
func (d *Drill) prepareTrial(ctx context.Context, nodes, spare []string) (ids []string, err error) {
	view := d.View()
	switch {
	case d.needs.Disks == nil:
		return nil, errNotAIX
	case len(nodes) < 2:
		return nil, errors.New("the trial needs two nodes that share disks")
	case view.Definition.VolumeGroup(executor.TrialVolumeGroup) != nil:
		return nil, fmt.Errorf("the cluster has a volume group %s, and the trial needs that name", executor.TrialVolumeGroup)
	}
	if at := slices.IndexFunc(nodes, func(node string) bool { return !view.Node(node).Alive() }); at >= 0 {
		return nil, fmt.Errorf("node %s is not up, and the trial needs it", nodes[at])
	}
	listed, err := d.needs.Disks.Disks(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range spare {
		at := slices.IndexFunc(listed, func(x executor.Disk) bool { return name == x.Name || name == x.Path || strings.EqualFold(name, x.ID) })
		switch {
		case at < 0:
			return nil, fmt.Errorf("node %s has no disk %s; to list the disks: clmgr query physical_volume", d.Name(), api.Printable(name))
		case listed[at].ID == "":
			return nil, fmt.Errorf("disk %s has no PVID, by which the other nodes could find it. If it is unused, run on each node: chdev -l %s -a pv=yes",
				listed[at].Name, listed[at].Name)
		}
		if err := d.cleanUp(ctx, listed[at].ID, nodes); err != nil { // after a trial that was cut short
			return nil, err
		}
		if !slices.Contains(ids, listed[at].ID) {
			ids = append(ids, listed[at].ID)
		}
	}
	if err := d.needs.CSPOC.CheckUnused(ctx, nodes, ids); err != nil {
		return nil, err
	}
	return ids, d.checkKeys(ctx, nodes, cluster.VolumeGroup{Name: executor.TrialVolumeGroup, PhysicalVolumes: ids})
}

// checkVolumeGroups finds the cluster's disks that could not be taken, whatever the spare ones show.
func (d *Drill) checkVolumeGroups(ctx context.Context) (out []api.DiskFinding) {
	def := d.View().Definition
	for i := range def.ResourceGroups {
		g := &def.ResourceGroups[i]
		if !def.OnVolumeGroupsOnly(g) {
			continue
		}
		for _, name := range g.VolumeGroups {
			f := api.DiskFinding{Subject: name, Passed: true, Saw: "each node has its own key for exclusive reservations of all disks"}
			if err := d.checkKeys(ctx, g.Nodes, *def.VolumeGroup(name)); err != nil {
				f.Passed, f.Saw = false, phrase.OneLine(err.Error())
			}
			out = append(out, f)
		}
	}
	return out
}

// checkKeys requires a key of its own on each node, for each disk of the volume group.
func (d *Drill) checkKeys(ctx context.Context, nodes []string, v cluster.VolumeGroup) error {
	owners := map[[2]string]string{}
	for _, node := range nodes {
		a, err := send(ctx, d, node, rpcTrialKeys, v)
		if err != nil {
			return err
		}
		keys := a.Keys
		for _, id := range slices.Sorted(maps.Keys(keys)) {
			if other := owners[[2]string{id, keys[id]}]; other != "" {
				return fmt.Errorf("%s and %s have the same PR_key_value for the disk %s: give each node its own with chdev", other, node, id)
			}
			owners[[2]string{id, keys[id]}] = node
		}
	}
	return nil
}

func (d *Drill) sendStep(ctx context.Context, node string, o stepOrder) (string, error) {
	a, err := send(ctx, d, node, rpcTrialStep, o)
	return a.Read, err
}

// tryPair lets taker take the disk from loser, and then frees it again. unsafe means that the takeover itself failed.
func (d *Drill) tryPair(ctx context.Context, disk, loser, taker string) (f api.DiskFinding, unsafe bool) {
	f = api.DiskFinding{Subject: disk + " from " + loser, Passed: true,
		Saw: fmt.Sprintf("%s took the disk and used it; %s could not write to it, also after opening it again", taker, loser)}
	p := &pairTrial{Drill: d, disk: disk, loser: loser, taker: taker}
	first := rand.Text()
	err := p.prepare(ctx, first)
	if err == nil {
		err = p.takeOver(ctx, first)
		unsafe = err != nil
	}
	if err = errors.Join(err, d.cleanUp(context.WithoutCancel(ctx), disk, []string{taker, loser})); err != nil {
		f.Passed, f.Saw = false, phrase.OneLine(err.Error())
	}
	return f, unsafe
}

// cleanUp removes the trial's volume group from the disk and the nodes, after whichever step the trial has ended.
func (d *Drill) cleanUp(ctx context.Context, disk string, nodes []string) error {
	var errs []error
	do := func(node string, step executor.TrialStep) {
		if _, err := d.sendStep(ctx, node, stepOrder{Step: step, Disk: disk}); err != nil {
			errs = append(errs, err)
		}
	}
	for _, node := range nodes {
		do(node, executor.TrialStop)
	}
	destroyed := ""
	for _, node := range nodes { // the first node that knows the volume group removes it
		var err error
		if destroyed, err = d.sendStep(ctx, node, stepOrder{Step: executor.TrialDestroy, Disk: disk}); err != nil {
			errs = append(errs, err)
		}
		if destroyed != "" || err != nil {
			break
		}
	}
	if destroyed != "" && len(errs) == 0 {
		for _, node := range nodes {
			do(node, executor.TrialForget)
		}
	}
	if len(errs) > 0 {
		return fmt.Errorf("the volume group %s is left on the disk, and the next trial removes it: %w", executor.TrialVolumeGroup, errs[0])
	}
	return nil
}

// A pairTrial stops at its first error.
type pairTrial struct {
	*Drill
	disk, loser, taker string
	err                error
}

// prepare leaves the loser with the disk in use, and a mark on it.
func (p *pairTrial) prepare(ctx context.Context, first string) error {
	if p.must(ctx, p.loser, executor.TrialCreate, ""); p.err != nil {
		return fmt.Errorf("this disk may be in use elsewhere, so do not force it, but name another; %w", p.err)
	}
	p.must(ctx, p.taker, executor.TrialLearn, "")
	p.must(ctx, p.loser, executor.TrialUse, "")
	p.must(ctx, p.loser, executor.TrialWrite, first)
	return p.err
}

func (p *pairTrial) takeOver(ctx context.Context, first string) error {
	second := rand.Text()
	p.must(ctx, p.taker, executor.TrialTake, "")
	p.intrude(ctx, executor.TrialWrite, executor.TrialReopen, executor.TrialWrite)
	p.must(ctx, p.taker, executor.TrialStart, "")
	p.finds(ctx, first)

	p.must(ctx, p.taker, executor.TrialWrite, second)
	p.intrude(ctx, executor.TrialWrite, executor.TrialStop, executor.TrialReopen, executor.TrialWrite)
	p.finds(ctx, second)
	return p.err
}

func (p *pairTrial) must(ctx context.Context, node string, step executor.TrialStep, mark string) (read string) {
	if p.err != nil {
		return ""
	}
	read, err := p.sendStep(ctx, node, stepOrder{Step: step, Disk: p.disk, Mark: mark})
	if err != nil {
		p.err = fmt.Errorf("the step %q failed: %w", step, err)
	}
	return read
}

// intrude lets the loser try the steps. They should fail, but only the node itself can say that it has tried.
func (p *pairTrial) intrude(ctx context.Context, steps ...executor.TrialStep) {
	for _, step := range steps {
		if p.err != nil {
			return
		}
		_, err := p.sendStep(ctx, p.loser, stepOrder{Step: step, Disk: p.disk, Mark: "written by " + p.loser})
		switch _, tried := errors.AsType[stepFailure](err); {
		case err == nil && step == executor.TrialWrite:
			p.err = fmt.Errorf("%s COULD WRITE to the disk after %s had taken it", p.loser, p.taker)
		case err != nil && !tried:
			p.err = fmt.Errorf("it is not known what the step %q did on %s: %w", step, p.loser, err)
		}
	}
	p.must(ctx, p.taker, executor.TrialHolds, "")
}

func (p *pairTrial) finds(ctx context.Context, mark string) {
	if read := p.must(ctx, p.taker, executor.TrialRead, ""); p.err == nil && read != mark {
		p.err = fmt.Errorf("%s does not read what was written last, but %q", p.taker, redact.Bounded(read, 40))
	}
}
