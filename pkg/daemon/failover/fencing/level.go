package fencing

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// An arranger is a fencer that knows the roles of its agents. *fenceagent.Fencer implements it.
type arranger interface {
	Arrange(ctx context.Context, all, devices []cluster.FenceDevice, node string) (fenceagent.Level, error)
	Allows(ctx context.Context, d *cluster.FenceDevice, node string) error
}

var _ arranger = (*fenceagent.Fencer)(nil)

// OffByLevel switches the node off with the devices of one level, without a leader's checks.
func (fe *Fencing) OffByLevel(ctx context.Context, def *cluster.Definition, devices []cluster.FenceDevice, node string) (string, error) {
	return fe.useLevel(ctx, def, devices, node, func(d *cluster.FenceDevice) (string, error) { return fe.Off(ctx, d, node, nil) })
}

// useLevel calls the function off for each device of one level, if the level's heuristics agree and none of its ports
// belongs to another node.
//
// The node counts as off only when every switch has reported off after the last one was switched. A node with two power
// supplies keeps running while either feeds it, and a report from before another device's order says nothing about that
// moment. So all switches but the last are asked again.
func (fe *Fencing) useLevel(ctx context.Context, def *cluster.Definition, devices []cluster.FenceDevice, node string,
	off func(*cluster.FenceDevice) (proof string, err error)) (string, error) {
	level, err := fe.admit(ctx, def, devices, node)
	if err != nil {
		return "", err
	}
	for _, d := range level.Switches {
		if err := fe.believes(ctx, d, node); err != nil {
			return "", err
		}
	}
	var again []*cluster.FenceDevice
	if n := len(level.Switches); n > 1 && !level.Switches[0].Storage {
		again = level.Switches[:n-1]
	}
	var proofs []string
	for _, d := range slices.Concat(level.Listeners, level.Switches, again) {
		proof, err := off(d)
		if err != nil {
			if len(devices) > 1 {
				err = fmt.Errorf("fence device %s: %w", d.Name, err)
			}
			return "", err
		}
		proofs = append(proofs, proof)
	}
	return strings.Join(proofs[:len(proofs)-len(again)], "; "), nil // each device's first answer says what it did
}

// believes returns nil if the device's "off" would be a proof. One that has not seen this boot must say "on" first.
// That does not help one that has called a running node off, because its "on" may be about another machine too.
func (fe *Fencing) believes(ctx context.Context, d *cluster.FenceDevice, node string) error {
	view := fe.View()
	doubt := view.DoubtsOff(d.Name, node)
	if doubt == "" || d.Storage { // a node's disks stay the same on another host
		return nil
	}
	noProof := fmt.Errorf("fence device %s %s, so its \"off\" proves nothing. If you know that the node is off, run: clmgr confirm node_down %s",
		d.Name, doubt, node)
	if view.FenceChecks[d.Name].FalseOff() {
		return noProof
	}
	switch power, err := fe.powerBy(ctx, []cluster.FenceDevice{*d}, node); {
	case err != nil:
		return err
	case power != fenceagent.On:
		return noProof
	}
	if seen := view.NewSeenOn(d, node); seen != nil { // for the next attempt, if this one ends after the order
		fe.Submit(seen)
	}
	return nil
}

// admit arranges a level and runs its heuristics.
func (fe *Fencing) admit(ctx context.Context, def *cluster.Definition, devices []cluster.FenceDevice, node string) (fenceagent.Level, error) {
	f, ok := fe.needs.Fencer.(arranger)
	if !ok {
		var level fenceagent.Level
		for i := range devices {
			level.Switches = append(level.Switches, &devices[i])
		}
		return level, nil
	}
	level, err := f.Arrange(ctx, def.FenceDevices, devices, node)
	for i := 0; err == nil && i < len(level.Heuristics); i++ {
		err = f.Allows(ctx, level.Heuristics[i], node)
	}
	return level, err
}
