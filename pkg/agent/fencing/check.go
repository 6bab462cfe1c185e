package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/text"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor/fence"
	"github.com/holdfast-ha/holdfast/pkg/leader"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Whether fence devices answer is looked for before it matters. Package leader says which one is due; a fencing has the
// right of way: it ends a look that is under way on its node, and none begins beside it. Many power controllers serve
// one session at a time.

// rpcFenceCheck asks another node to look at a fence device of the definition.
const rpcFenceCheck = "fence-check"

// lookPatience is how long a fencing waits for a look that it has ended: the device may hold its session until then.
const lookPatience = 500 * time.Millisecond

// registersWithin is how long a node that has booted may take until it is registered with its disks.
const registersWithin = 5 * time.Second

var errFencingFirst = errors.New("the check of the device was stopped, because a node is being fenced")

// An Asker is a fencer that can ask its devices. It changes nothing, and finds out whether the device could do its work
// for the node.
type Asker interface {
	Check(ctx context.Context, d *cluster.FenceDevice, node string) (fence.Power, error)
}

// A precedence keeps looks out of the way of fencings, on one node. The zero value is ready.
type precedence struct {
	mu       sync.Mutex
	fencings int
	looks    map[*check]bool // under way: the leader's, and those of a verification
}

type check struct {
	cancel context.CancelCauseFunc
	done   chan struct{}
}

// fence ends the looks under way, and lets none begin before end is called.
func (d *precedence) fence() (end func()) {
	d.mu.Lock()
	d.fencings++
	looks := maps.Clone(d.looks)
	d.mu.Unlock()
	for look := range looks {
		look.cancel(errFencingFirst)
	}
	patience, stop := context.WithTimeout(context.Background(), lookPatience)
	defer stop()
	for look := range looks {
		select {
		case <-look.done:
		case <-patience.Done():
		}
	}
	return func() {
		d.mu.Lock()
		d.fencings--
		d.mu.Unlock()
	}
}

// begin makes a look's context, which is over at once while there is a fencing.
func (d *precedence) begin(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	look := &check{cancel: cancel, done: make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fencings > 0 {
		cancel(errFencingFirst)
	}
	if d.looks == nil {
		d.looks = map[*check]bool{}
	}
	d.looks[look] = true
	return ctx, func() {
		cancel(nil)
		d.mu.Lock()
		delete(d.looks, look)
		d.mu.Unlock()
		close(look.done)
	}
}

// Off lets a device switch the node off, or take its disks from it. It has the right of way.
func (fe *Fencing) Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (string, error) {
	defer fe.looks.fence()()
	return fe.needs.Fencer.Off(ctx, d, node, still)
}

// fenceQuestion asks for a look; fenceAnswer is what came of it.
type fenceQuestion struct {
	Device string   `json:"device"`
	Nodes  []string `json:"nodes"`
}

type fenceAnswer struct {
	Failed string `json:"failed,omitempty"` // why the device could not do its work; empty: it could
	Void   string `json:"void,omitempty"`   // why nothing is known of it
}

// fenceChecked is the end of a look.
type fenceChecked struct {
	led    *Lead
	look   *leader.Check
	answer fenceAnswer
}

// CheckDevices begins a look when one is due. Of the leader's loop.
func (fe *Fencing) CheckDevices(led *Lead, view *state.State, now lease.Instant) {
	if _, ok := fe.needs.Fencer.(Asker); !ok || view.Definition == nil || len(view.Definition.FenceDevices) == 0 {
		return
	}
	news := state.Command{FenceCheck: &state.FenceCheck{}}
	if len(view.BehindFormat(news.Needs())) > 0 {
		return // nobody could be told
	}
	look := led.checks.Due(view, fe.Name(), now)
	if look == nil {
		return
	}
	fe.Go(func(context.Context) {
		ask := func(c *leader.Check) fenceAnswer {
			a, err := member.Ask[fenceAnswer](led.Context, fe.Member, c.By, rpcFenceCheck, fenceQuestion{Device: c.Device.Name, Nodes: c.Nodes})
			if err != nil {
				return fenceAnswer{Void: err.Error()}
			}
			return a
		}
		a := ask(look)
		if a == (fenceAnswer{}) && look.Then != nil {
			a = ask(look.Then)
		}
		fe.OnLoop(func() { fe.gotFenceCheck(fenceChecked{led, look, a}) })
	})
}

func (fe *Fencing) gotFenceCheck(e fenceChecked) {
	if e.led.Context.Err() != nil {
		return
	}
	if e.answer.Void != "" {
		fe.Log().Debug("a check of a fence device gave no result", "device", e.look.Device.Name, "asked_by", e.look.By, "why", e.answer.Void)
	}
	c := e.led.checks.Answered(fe.View(), e.look, e.answer.Failed, e.answer.Void != "", fe.Now())
	if c == nil {
		return
	}
	if e.answer.Failed != "" {
		fe.Log().Warn("a fence device does not answer", "device", e.look.Device.Name, "asked_by", e.look.By, "why", e.answer.Failed)
	}
	fe.Submit(c)
}

// lookAtFence asks a device of the definition about nodes, one after another, until it fails.
func (fe *Fencing) lookAtFence(ctx context.Context, q fenceQuestion) fenceAnswer {
	ask, ok := fe.needs.Fencer.(Asker)
	d := fe.View().Definition
	if !ok || d == nil || d.FenceDevice(q.Device) == nil {
		return fenceAnswer{Void: "node " + fe.Name() + " has no fence device " + q.Device}
	}
	ctx, end := fe.looks.begin(ctx)
	defer end()
	device := d.FenceDevice(q.Device)
	for _, node := range q.Nodes {
		power, err := ask.Check(ctx, device, node)
		if err == nil && power == fence.Off && device.Storage { // one that has just booted registers in a moment
			select {
			case <-time.After(registersWithin):
				power, err = ask.Check(ctx, device, node)
			case <-ctx.Done():
			}
		}
		switch {
		case ctx.Err() != nil:
			return fenceAnswer{Void: context.Cause(ctx).Error()}
		case err != nil:
			return fenceAnswer{Failed: text.ForLog(text.OneLine(fmt.Sprintf("node %s asked for the power state of node %s: %v", fe.Name(), node, err)))}
		case power == fence.Off && !fe.answersNow(node):
		case power == fence.Off && device.Storage:
			return fenceAnswer{Failed: fmt.Sprintf("node %s is up but no longer registered with its shared disks: it can neither write to them "+
				"nor fence another node. Move its groups away "+
				"and restart its daemon", node)}
		case power == fence.Off:
			return fenceAnswer{Failed: fmt.Sprintf("it reports node %s %s: correct PLUGS", node, leader.NodeAnswers)}
		}
	}
	return fenceAnswer{}
}

// answersNow asks the node itself.
func (fe *Fencing) answersNow(node string) bool {
	ctx, cancel := context.WithTimeout(fe.Context(), time.Second)
	defer cancel()
	_, err := member.Ask[[]byte](ctx, fe.Member, node, "ping", nil)
	return err == nil
}

// Status is what is known of the fence devices, in the definition's order.
func Status(view *state.State) []api.FenceDevice {
	if view.Definition == nil {
		return nil
	}
	var out []api.FenceDevice
	for i := range view.Definition.FenceDevices {
		d := &view.Definition.FenceDevices[i]
		f := api.FenceDevice{Name: d.Name, State: api.FenceUnknown, Storage: d.Storage}
		switch c, asked := view.FenceChecks[d.Name]; {
		case d.CheckEvery() == 0:
			f.Sentence = "it is never checked (CHECK_INTERVAL=0)"
		case !asked:
			f.Sentence = "it has not been checked yet"
		case c.Failed != "":
			f.State, f.Since, f.Sentence = api.FenceDown, c.Since, c.Failed
		case !d.Switches():
			f.State, f.Since, f.Sentence = api.FenceAnswers, c.Since, "its agent can be run; it has no power state to report"
		default:
			f.State, f.Since, f.Sentence = api.FenceAnswers, c.Since, "answers for all its nodes"
		}
		out = append(out, f)
	}
	return out
}
