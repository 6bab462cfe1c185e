package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// askSwitches asks the switches of one level whether a silent node is off. That changes nothing, so it needs no entry in
// the log.
func (fe *Fencing) askSwitches(led *Lead, aim leader.Shot) {
	fe.Go(func(context.Context) {
		power, err := fe.powerBy(led.Context, aim.Devices, aim.Subject.Node)
		fe.Log().Debug("asked for the power of a silent node", "node", aim.Subject.Node, "device", nameDevices(aim), "power", power, "error", err)
		doubted := func(d cluster.FenceDevice) bool { return fe.View().DoubtsOff(d.Name, aim.Subject.Node) != "" }
		off := power == fenceagent.Off && !slices.ContainsFunc(aim.Devices, doubted)
		fe.OnLoop(func() {
			led.Mu.Lock()
			defer led.Mu.Unlock()
			if power == fenceagent.Off && !off { // no order follows that would tell
				fe.noteInterrupted(led, aim)
			}
			if power == fenceagent.On {
				led.duties.ToldOn(aim, fe.Now())
			} else {
				led.duties.Told(aim, off, fe.Now())
			}
		})
	})
}

// powerBy returns On if any of the switches reports on, and Off if all report off. A fencing cancels the query.
func (fe *Fencing) powerBy(ctx context.Context, switches []cluster.FenceDevice, node string) (fenceagent.Power, error) {
	ask, ok := fe.needs.Fencer.(Asker)
	if !ok {
		return "", errors.New("the fence devices cannot be asked")
	}
	ctx, end := fe.looks.begin(ctx)
	defer end()
	powers, errs := make([]fenceagent.Power, len(switches)), make([]error, len(switches))
	var wg sync.WaitGroup
	for i := range switches {
		wg.Go(func() {
			powers[i], errs[i] = ask.Check(ctx, &switches[i], node)
			if errs[i] == nil && powers[i] == "" {
				errs[i] = fmt.Errorf("fence device %s reports no power state", switches[i].Name)
			}
		})
	}
	wg.Wait()
	if slices.Contains(powers, fenceagent.On) {
		return fenceagent.On, nil
	}
	if err := errors.Join(errs...); err != nil {
		return "", err
	}
	return fenceagent.Off, nil
}

// PowerOf asks each power switch of a node for its status. It returns On only if all report on, and an empty value
// without an error if the node has no switch.
func (fe *Fencing) PowerOf(ctx context.Context, def *cluster.Definition, node string) (fenceagent.Power, error) {
	var power fenceagent.Power
	for i := range def.FenceDevices {
		d := &def.FenceDevices[i]
		if d.Storage || !d.Switches() || !slices.Contains(d.Nodes, node) {
			continue
		}
		var err error
		if power, err = fe.powerBy(ctx, []cluster.FenceDevice{*d}, node); power != fenceagent.On {
			return power, err
		}
	}
	return power, nil
}
