// Package load measures this node for the dynamic node priority: idle processors, free memory, busy disks, and the
// results of the groups' own scripts. It measures only if a group of this node needs it, and reports only significant
// changes to the log.
package load

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	measureEvery  = 5 * time.Second
	measureChange = 0.1 // relative to the last reported value
	scriptTimeout = 10 * time.Second
)

// Load measures this node.
type Load struct {
	*member.Member
	run func(context.Context, executor.Command) executor.Outcome
}

// New returns a Load that is not measuring yet. run runs the groups' scripts.
func New(own *member.Member, run func(context.Context, executor.Command) executor.Outcome) *Load {
	return &Load{Member: own, run: run}
}

// Start starts measuring.
func (lo *Load) Start() { lo.Go(lo.keep) }

func (lo *Load) keep(ctx context.Context) {
	var reader monitor.LoadReader
	told, silent := map[string]float64{}, map[string]string{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-sleep.Tick(measureEvery):
		}
		view := lo.View()
		inc := lo.Incarnation(view)
		if view.Definition == nil || inc == 0 {
			continue
		}
		groups := dynamicGroups(view.Definition, lo.Name())
		if len(groups) == 0 {
			continue
		}
		ms, news := lo.measure(ctx, &reader, groups, told, silent)
		if news {
			lo.Submit(&state.Command{Measure: &state.Measure{Node: lo.Name(), Incarnation: inc, Measures: ms}})
		}
	}
}

// dynamicGroups lists this node's groups that choose their node by measured load.
func dynamicGroups(d *cluster.Definition, node string) []*cluster.ResourceGroup {
	var out []*cluster.ResourceGroup
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Fallover == cluster.FalloverUsingDNP && g.Has(node) {
			out = append(out, g)
		}
	}
	return out
}

// measure takes the measurements that the groups need, and reports whether any has changed enough to be sent. silent
// remembers why a group's script gave no answer, so that each cause is logged once instead of every few seconds.
func (lo *Load) measure(ctx context.Context, r *monitor.LoadReader, groups []*cluster.ResourceGroup, told map[string]float64,
	silent map[string]string) (state.Measures, bool) {
	var ms state.Measures
	news := false
	note := func(key string, v float64) *float64 {
		if old, ok := told[key]; ok && math.Abs(v-old) <= measureChange*math.Max(math.Abs(old), 1) {
			return nil
		}
		told[key], news = v, true
		return &v
	}
	if l, err := r.Read(); err == nil {
		ms.CPU, ms.Memory, ms.Disk = note("cpu", l.IdleCPU), note("mem", l.FreeMemory), note("disk", l.BusyDisk)
	}
	for _, g := range groups {
		if g.NodePriorityScript == "" {
			continue
		}
		v, err := lo.askScript(ctx, g)
		if err != nil {
			if silent[g.Name] != err.Error() {
				lo.Log().Warn("the script of the dynamic node priority gave no answer", "group", g.Name, "error", err)
			}
			silent[g.Name] = err.Error()
			continue
		}
		delete(silent, g.Name)
		if p := note("script/"+g.Name, v); p != nil {
			if ms.Script == nil {
				ms.Script = map[string]float64{}
			}
			ms.Script[g.Name] = *p
		}
	}
	return ms, news
}

// askScript runs a group's own script. The result is the first number that it prints or else, as with PowerHA's
// scripts, its exit status.
func (lo *Load) askScript(ctx context.Context, g *cluster.ResourceGroup) (float64, error) {
	limit := g.NodePriorityTimeout
	if limit <= 0 {
		limit = scriptTimeout
	}
	o := lo.run(ctx, executor.Command{Scope: executor.Scope{Group: g.Name, Name: "node_priority"}, Op: "monitor", Path: g.NodePriorityScript,
		Timeout: limit, Unrecorded: true, Env: []string{"HOLDFAST_GROUP=" + g.Name, "HOLDFAST_NODE=" + lo.Name()}})
	if w := strings.Fields(o.Output); len(w) > 0 {
		if v, err := strconv.ParseFloat(w[0], 64); err == nil {
			return v, nil
		}
	}
	if o.Exit < 0 {
		return 0, o.Err
	}
	return float64(o.Exit), nil
}
