package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Fence devices are checked before they are needed. Package leader decides which one is due. Fencing takes precedence:
// it cancels any check in progress on its node, and no check starts while it runs, because many power controllers serve
// one session at a time.

// rpcFenceCheck asks another node to check a fence device of the definition.
const rpcFenceCheck = "fence-check"

// rpcFenceDoubt asks the leader to check a fence device out of turn.
const rpcFenceDoubt = "fence-doubt"

// RequestCheck makes the leader check a device now, so that a false "off" which a verification has seen is not trusted
// until the next regular check.
func RequestCheck(ctx context.Context, own *member.Member, device string) {
	if _, err := member.Ask[bool](ctx, own, own.Leader(), rpcFenceDoubt, fenceQuestion{Device: device}); err != nil {
		own.Log().Warn("cannot ask the leader to check a fence device", "device", device, "error", err)
	}
}

// lookPatience is how long a fencing waits for a check that it has cancelled, because the check may hold the device's
// session until it exits.
const lookPatience = 500 * time.Millisecond

// registersWithin is how long a node may take after booting to register with its disks.
const registersWithin = 5 * time.Second

var errFencingFirst = errors.New("the check of the device was stopped, because a node is being fenced")

// An Asker is a fencer that can query its devices. A query changes nothing, and shows whether the device could fence
// the node.
type Asker interface {
	Check(ctx context.Context, d *cluster.FenceDevice, node string) (fenceagent.Power, error)
}

// A precedence gives fencings priority over checks on one node. The zero value is ready to use.
type precedence struct {
	mu       sync.Mutex
	fencings int
	looks    map[*check]bool // in progress: the leader's, and those of a verification
}

type check struct {
	cancel context.CancelCauseFunc
	done   chan struct{}
}

// fence cancels the checks in progress, and blocks new ones until end is called.
func (d *precedence) fence() (end func()) {
	d.mu.Lock()
	d.fencings++
	looks := maps.Clone(d.looks)
	d.mu.Unlock()
	for probe := range looks {
		probe.cancel(errFencingFirst)
	}
	patience, stop := context.WithTimeout(context.Background(), lookPatience)
	defer stop()
	for probe := range looks {
		select {
		case <-probe.done:
		case <-patience.Done():
		}
	}
	return func() {
		d.mu.Lock()
		d.fencings--
		d.mu.Unlock()
	}
}

// begin returns the context for a check. It is cancelled at once if a fencing is in progress.
func (d *precedence) begin(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	probe := &check{cancel: cancel, done: make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fencings > 0 {
		cancel(errFencingFirst)
	}
	if d.looks == nil {
		d.looks = map[*check]bool{}
	}
	d.looks[probe] = true
	return ctx, func() {
		cancel(nil)
		d.mu.Lock()
		delete(d.looks, probe)
		d.mu.Unlock()
		close(probe.done)
	}
}

// Off uses a device to switch the node off or to take its disks away. It takes precedence over checks.
func (fe *Fencing) Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (string, error) {
	defer fe.looks.fence()()
	return fe.needs.Fencer.Off(ctx, d, node, still)
}

// fenceQuestion requests a check; fenceAnswer is the result.
type fenceQuestion struct {
	Device string   `json:"device"`
	Nodes  []string `json:"nodes"`
}

type fenceAnswer struct {
	Failed string `json:"failed,omitempty"` // why the device could not fence; empty if it could
	Cause  string `json:"cause,omitempty"`  // the code of Failed, if it has one
	Void   string `json:"void,omitempty"`   // why the check gave no result
	On     bool   `json:"on,omitempty"`     // the device has reported all the nodes as on
}

// fenceChecked is the result of a check.
type fenceChecked struct {
	led    *Lead
	probe  *leader.Check
	answer fenceAnswer
}

// CheckDevices starts a check when one is due. Call it only from the leader's loop goroutine.
func (fe *Fencing) CheckDevices(led *Lead, view *state.State, now lease.Instant) {
	if _, ok := fe.needs.Fencer.(Asker); !ok || view.Definition == nil || len(view.Definition.FenceDevices) == 0 {
		return
	}
	for _, name := range fe.doubted {
		if d := view.Definition.FenceDevice(name); d != nil {
			led.checks.Doubt(*d)
		}
	}
	fe.doubted = nil
	probe := led.checks.Due(view, fe.Name(), now)
	if probe == nil {
		return
	}
	fe.Go(func(context.Context) {
		a := fe.runCheck(led, probe)
		if a.Failed+a.Void == "" && probe.Then != nil {
			a = fe.runCheck(led, probe.Then)
		}
		fe.OnLoop(func() { fe.gotFenceCheck(fenceChecked{led, probe, a}) })
	})
}

func (fe *Fencing) runCheck(led *Lead, c *leader.Check) fenceAnswer {
	a, err := member.Ask[fenceAnswer](led.Context, fe.Member, c.By, rpcFenceCheck, fenceQuestion{Device: c.Device.Name, Nodes: c.Nodes})
	if err != nil {
		return fenceAnswer{Void: err.Error()}
	}
	return a
}

// AskAboutBoots asks the power switches about the boots that they have not reported as on. Call it in each pass of the
// leader's loop, because a crash before the answer costs a whole lease.
func (fe *Fencing) AskAboutBoots(led *Lead, view *state.State, now lease.Instant) {
	if _, ok := fe.needs.Fencer.(Asker); !ok || view.Definition == nil {
		return
	}
	for _, q := range led.checks.Boots(view, fe.Name(), now) {
		fe.Go(func(context.Context) { fe.askAboutBoot(led, &q) })
	}
}

// askAboutBoot records "on", and a false "off". It leaves other failures to the regular check, which also sees them end.
func (fe *Fencing) askAboutBoot(led *Lead, q *leader.BootQuestion) {
	switch a := fe.runCheck(led, &q.Check); {
	case a.On:
		fe.Submit(q.IfOn)
	case a.Cause == problem.FalseOff.Code && q.Device.CheckEvery() > 0:
		fe.Submit(&state.Command{FenceCheck: &state.FenceCheck{Device: q.Device.Name, Failed: a.Failed, Cause: a.Cause}})
		fe.OnLoop(func() { led.checks.Doubt(q.Device) })
	}
	fe.OnLoop(func() { led.checks.BootAnswered(q, fe.Now()) })
}

func (fe *Fencing) gotFenceCheck(e fenceChecked) {
	if e.led.Context.Err() != nil {
		return
	}
	if e.answer.Void != "" {
		fe.Log().Debug("a check of a fence device gave no result", "device", e.probe.Device.Name, "asked_by", e.probe.By, "why", e.answer.Void)
	}
	c := e.led.checks.Record(fe.View(), e.probe, e.answer.Cause, e.answer.Failed, e.answer.Void != "", fe.Now())
	if c == nil {
		return
	}
	if e.answer.Failed != "" {
		fe.Log().Warn("a fence device does not answer", "device", e.probe.Device.Name, "asked_by", e.probe.By, "why", e.answer.Failed)
	}
	fe.Submit(c)
}

// probeDevice queries a device of the definition about each node in turn, until a query fails.
func (fe *Fencing) probeDevice(ctx context.Context, q fenceQuestion) fenceAnswer {
	fencer, ok := fe.needs.Fencer.(Asker)
	d := fe.View().Definition
	if !ok || d == nil || d.FenceDevice(q.Device) == nil {
		return fenceAnswer{Void: "node " + fe.Name() + " has no fence device " + q.Device}
	}
	ctx, end := fe.looks.begin(ctx)
	defer end()
	device := d.FenceDevice(q.Device)
	on := true
	for _, node := range q.Nodes {
		power, err := fencer.Check(ctx, device, node)
		if err == nil && power == fenceagent.Off && device.Storage { // a node that has just booted is about to register
			select {
			case <-time.After(registersWithin):
				power, err = fencer.Check(ctx, device, node)
			case <-ctx.Done():
			}
		}
		switch {
		case ctx.Err() != nil:
			return fenceAnswer{Void: context.Cause(ctx).Error()}
		case err != nil:
			return fenceAnswer{Failed: redact.ForLog(phrase.OneLine(fmt.Sprintf("node %s asked for the power state of node %s: %v", fe.Name(), node, err)))}
		case power == fenceagent.Off && !fe.answersNow(node):
		case power == fenceagent.Off && device.Storage:
			return fenceAnswer{Failed: fmt.Sprintf("node %s is up but no longer registered with its shared disks: it can neither write to them "+
				"nor fence another node. Move its groups away "+
				"and restart its daemon", node)}
		case power == fenceagent.Off:
			return fenceAnswer{Failed: problem.FalseOff.About(node).Error(), Cause: problem.FalseOff.Code}
		}
		on = on && power == fenceagent.On
	}
	return fenceAnswer{On: on}
}

// answersNow reports whether the node itself responds.
func (fe *Fencing) answersNow(node string) bool {
	ctx, cancel := context.WithTimeout(fe.Context(), time.Second)
	defer cancel()
	_, err := member.Ask[[]byte](ctx, fe.Member, node, "ping", nil)
	return err == nil
}

// Status returns the known state of the fence devices, in the definition's order.
func Status(view *state.State) []api.FenceDevice {
	if view.Definition == nil {
		return nil
	}
	var out []api.FenceDevice
	for i := range view.Definition.FenceDevices {
		d := &view.Definition.FenceDevices[i]
		f := api.FenceDevice{Name: d.Name, State: api.FenceUnknown, Storage: d.Storage, Site: d.Site}
		unseen := slices.IndexFunc(d.Nodes, func(node string) bool { return view.Node(node).Alive() && view.NewSeenOn(d, node) != nil })
		switch c, asked := view.FenceChecks[d.Name]; {
		case c.Cause == problem.OffFailed.Code:
			f.State, f.Since, f.Sentence, f.OffFailed = api.FenceDown, c.Since, c.Failed, true
		case c.Failed == "" && unseen >= 0:
			f.Sentence = "it has not yet reported node " + d.Nodes[unseen] + " as on, so its \"off\" would prove nothing"
		case d.CheckEvery() == 0:
			f.Sentence = "it is asked only when a node has booted (CHECK_INTERVAL=0)"
		case !asked:
			f.Sentence = "it has not been checked yet"
		case c.Failed != "":
			f.State, f.Since, f.Sentence = api.FenceDown, c.Since, c.Failed
			f.FalseOff = c.FalseOff()
		case !d.Switches():
			f.State, f.Since, f.Sentence = api.FenceAnswers, c.Since, "its agent can be run; it has no power state to report"
		default:
			f.State, f.Since, f.Sentence = api.FenceAnswers, c.Since, "answers for all its nodes"
		}
		out = append(out, f)
	}
	return out
}
