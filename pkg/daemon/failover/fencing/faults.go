package fencing

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A fence device's definition is checked for faults when the device is defined, and then regularly on every node. This
// code contacts no device; check.go does that.

// A Judge is a fencer that can find faults. *fenceagent.Fencer implements it.
type Judge interface {
	Faults(ctx context.Context, devices []cluster.FenceDevice, self string) []fenceagent.Fault
}

// rpcFenceFit asks a node which faults a change of the fence devices would introduce.
const rpcFenceFit = "fence-fit"

// fitLimit is the timeout for rpcFenceFit.
const fitLimit = 10 * time.Second

type fitQuestion struct {
	Before []cluster.FenceDevice `json:"before,omitempty"`
	After  []cluster.FenceDevice `json:"after"`
}

// newFaults lists the faults for which a change is refused. Existing faults are excluded, because they must not block
// other changes or a repair in several steps.
func newFaults(ctx context.Context, fencer Fencer, self string, q fitQuestion) []fenceagent.Fault {
	judge, ok := fencer.(Judge)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, fitLimit-time.Second)
	defer cancel()
	found := slices.DeleteFunc(definite(judge.Faults(ctx, q.After, self)), func(f fenceagent.Fault) bool { return f.Kind == fenceagent.FaultIdle })
	if len(found) == 0 {
		return nil
	}
	old := judge.Faults(ctx, q.Before, self)
	return slices.DeleteFunc(found, func(f fenceagent.Fault) bool {
		// A clash with an unchanged device is reported for the changed one.
		return slices.Contains(old, f) || q.unchanged(f.Device)
	})
}

// definite leaves out short timeouts. Such a device may work well, so it refuses no change and raises no alarm.
func definite(faults []fenceagent.Fault) []fenceagent.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f fenceagent.Fault) bool { return f.Kind == fenceagent.FaultImpatient })
}

func (q fitQuestion) unchanged(device string) bool {
	before, after := cluster.Definition{FenceDevices: q.Before}, cluster.Definition{FenceDevices: q.After}
	return reflect.DeepEqual(before.FenceDevice(device), after.FenceDevice(device))
}

// Fits returns an error if the nodes cannot use the fence devices of a new definition. A node that does not answer
// causes no refusal, because a cluster can be changed while a node is down; it reports its faults when it is back.
func (fe *Fencing) Fits(ctx context.Context, d *cluster.Definition, file string) error {
	view := fe.View()
	q := fitQuestion{After: d.FenceDevices}
	if view.Definition != nil {
		q.Before = view.Definition.FenceDevices
	}
	if !slices.ContainsFunc(q.After, func(f cluster.FenceDevice) bool { return !q.unchanged(f.Name) }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, fitLimit)
	defer cancel()
	nodes := slices.DeleteFunc(view.NodeNames(), view.Definition.IsWitness) // a witness never fences
	answers, _ := member.AskAll[[]fenceagent.Fault](ctx, fe.Member, nodes, rpcFenceFit, q)
	return refusal(d, file, nodes, answers)
}

// FitsAlone is like Fits, for a node that founds a cluster.
func FitsAlone(ctx context.Context, fencer Fencer, node string, d *cluster.Definition, file string) error {
	found := newFaults(ctx, fencer, node, fitQuestion{After: d.FenceDevices})
	return refusal(d, file, []string{node}, map[string][]fenceagent.Fault{node: found})
}

// refusal returns an error that names each fault once, with all the nodes that found it, or nil if there are none.
func refusal(d *cluster.Definition, file string, nodes []string, found map[string][]fenceagent.Fault) error {
	var faults []fenceagent.Fault
	by := map[fenceagent.Fault][]string{}
	for _, node := range nodes {
		for _, f := range found[node] {
			if by[f] == nil {
				faults = append(faults, f)
			}
			by[f] = append(by[f], node)
		}
	}
	if len(faults) == 0 {
		return nil
	}
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	for _, f := range faults {
		at := slices.IndexFunc(d.FenceDevices, func(x cluster.FenceDevice) bool { return x.Name == f.Device })
		e.Faults = append(e.Faults, api.Fault{File: file, Key: fmt.Sprintf("fence_devices[%d]", at),
			Message: fmt.Sprintf("%s (reported by %s)", f.Text, strings.Join(by[f], ", "))})
	}
	return e
}

const (
	concernSource = "fencing"
	glanceEvery   = 5 * time.Second // polls the definition and the agents' files; also the startup delay
	judgeEvery    = 5 * time.Minute // if neither has changed
	rejudgeEvery  = time.Minute     // while there is a fault, so that a repair shows soon
)

// watchFaults keeps this node's concerns about fence devices up to date. It also makes the fencer load the agents and
// the devices' addresses in advance, so that a fencing need not wait for them: the node that leads after a crash may
// never have fenced before.
func (fe *Fencing) watchFaults(ctx context.Context) {
	judge, ok := fe.needs.Fencer.(Judge)
	if !ok {
		return
	}
	var (
		devices []cluster.FenceDevice
		files   string
		faults  []fenceagent.Fault
		due     time.Time
	)
	for {
		if sleep.For(ctx, glanceEvery) != nil {
			return
		}
		d := fe.View().Definition
		if d == nil {
			continue
		}
		if now := agentFiles(d); now != files || !reflect.DeepEqual(devices, d.FenceDevices) || time.Now().After(due) {
			devices, files, faults = d.FenceDevices, now, definite(judge.Faults(ctx, d.FenceDevices, fe.Name()))
			if due = time.Now().Add(judgeEvery); len(faults) > 0 {
				due = time.Now().Add(rejudgeEvery)
			}
		}
		own, common := concernsOf(fe.View(), fe.Name(), faults)
		fe.Concerns.Raise(concernSource, own)
		fe.Concerns.RaiseForCluster(concernSource, common)
	}
}

// agentFiles returns a fingerprint that changes when an agent is installed, removed or changed.
func agentFiles(d *cluster.Definition) string {
	var b strings.Builder
	for i := range d.FenceDevices {
		if info, err := os.Stat(d.FenceDevices[i].Agent); err == nil {
			fmt.Fprintln(&b, i, info.Size(), info.Mode(), info.ModTime().UnixNano())
		}
	}
	return b.String()
}

// concernsOf returns one concern for each device and kind of fault, divided into this node's own and those that every
// node would find.
func concernsOf(view *state.State, self string, faults []fenceagent.Fault) (own, common []concern.Concern) {
	for _, f := range faults {
		d := view.Definition.FenceDevice(f.Device)
		kind, list := problem.FenceUnfit, &own
		switch {
		case d == nil:
			continue
		case f.Kind == fenceagent.FaultShared:
			kind, list = problem.FenceShared, &common
		case f.Kind == fenceagent.FaultIdle:
			kind, list = problem.FenceIdle, &common
		case !fenceagent.UsedBy(d, self), f.Kind == fenceagent.FaultAgent && view.FenceChecks[f.Device].Failed != "":
			continue // the node never runs it, or the device is already shown as not answering
		}
		c := concern.Of(kind.About(f.Device).On(self).Because(f.Text))
		if at := slices.IndexFunc(*list, c.Is); at >= 0 {
			(*list)[at].Why += ". Also, " + f.Text
		} else {
			*list = append(*list, c)
		}
	}
	return own, common
}
