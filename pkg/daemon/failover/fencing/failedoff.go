package fencing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A device may answer every query and still refuse to switch, for example because its user may only read. The regular
// check cannot see that, so the failure is recorded until the device has switched a node off, or is changed. A device
// that answers nothing, like one that has lost power with its node, is left to the regular check, which also sees it
// return.

const (
	// The query gives way to fencings, so it is repeated.
	offQueryTries = 30
	offQueryPause = time.Second
)

// noteOff records the outcome of an order to switch a node off. It does not block.
func (fe *Fencing) noteOff(led *Lead, d cluster.FenceDevice, node, proof string, err error) {
	if err == nil {
		if !fenceagent.FoundOff(proof) {
			fe.OnLoop(func() { led.checks.Switched(fe.View(), d) })
		}
		return
	}
	if d.CheckEvery() == 0 { // only a regular check could end the warning
		return
	}
	if _, asking := led.asking.LoadOrStore(d.Name, true); asking {
		return
	}
	fe.Go(func(context.Context) {
		defer led.asking.Delete(d.Name)
		why := redact.ForLog(phrase.OneLine(fmt.Sprintf("its last order to switch node %s off failed: %v", node, err)))
		news := &state.Command{FenceCheck: &state.FenceCheck{Device: d.Name, Failed: why, Cause: problem.OffFailed.Code}}
		if fe.View().FenceChecks[d.Name].Cause != problem.OffFailed.Code && fe.stillOn(led.Context, &d, node) {
			fe.Submit(news)
		}
	})
}

// stillOn reports whether the device answers, and says that the node has power.
func (fe *Fencing) stillOn(ctx context.Context, d *cluster.FenceDevice, node string) bool {
	ask, ok := fe.needs.Fencer.(Asker)
	for try := 0; ok && try < offQueryTries; try++ {
		look, end := fe.looks.begin(ctx)
		power, err := fenceagent.Power(""), context.Cause(look)
		if err == nil {
			power, err = ask.Check(look, d, node)
		}
		gaveWay := errors.Is(context.Cause(look), errFencingFirst)
		end()
		if err == nil || !gaveWay || sleep.For(ctx, offQueryPause) != nil {
			return err == nil && power == fenceagent.On
		}
	}
	return false
}
