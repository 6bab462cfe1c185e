package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Under LOST_SERVER=take_disks each standby rehearses the reading half of a takeover, so that the status does not
// promise one that would fail.

const (
	disksGlance = time.Second
	disksEvery  = 30 * time.Second
)

// A holding is a group that is online on another node, and could come here.
type holding struct {
	group, holder string
	generation    uint64
	silent        bool // the holder
}

func (fe *Fencing) watchDisks(ctx context.Context) {
	var (
		last    []holding
		version uint64
		due     time.Time
		faults  []concern.Concern
	)
	for sleep.For(ctx, sleep.UntilTick(disksGlance)) == nil {
		view := fe.View()
		now, untried := fe.holdings(view)
		if !slices.Equal(now, last) || version != view.DefinitionVersion || time.Now().After(due) {
			faults = nil
			for _, h := range now {
				err := fe.rehearse(ctx, view, h)
				if after, _ := fe.holdings(fe.View()); err != nil && slices.Contains(after, h) { // a move changes the reservations
					why := phrase.OneLine(fmt.Sprintf("node %s could not take its disks: %v", fe.Name(), err))
					faults = append(faults, concern.Of(problem.DisksNotTakeable.About(h.group).Because(why)))
				}
			}
			last, version, due = now, view.DefinitionVersion, time.Now().Add(disksEvery)
		}
		shown := slices.Clone(faults)
		if untried {
			shown = append(shown, concern.Of(problem.DisksUntried.About(fe.Name())))
		}
		if fe.ignoresSetting(view) {
			shown = append(shown, concern.Of(problem.DisksUnsupported.About(fe.Name())))
		}
		fe.Concerns.Raise("disks", shown)
	}
}

// ignoresSetting reports whether the definition counts on taking disks, which this system cannot do. A witness takes
// none, so it may run Linux beside nodes with AIX.
func (fe *Fencing) ignoresSetting(view *state.State) bool {
	d := view.Definition
	return d != nil && d.Settings.TakeDisks && fe.needs.Disks == nil && !d.IsWitness(fe.Name())
}

// holdings lists the groups whose disks this node may have to take. untried means that it lacks the trial for that.
func (fe *Fencing) holdings(view *state.State) (out []holding, untried bool) {
	d := view.Definition
	if d == nil || !d.Settings.TakeDisks || fe.needs.Disks == nil {
		return nil, false
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !g.Has(fe.Name()) || !d.OnVolumeGroupsOnly(g) {
			continue
		}
		untried = !view.PassedDiskTrial(fe.Name())
		if holder, inst := view.Group(g.Name).Holder(); holder != "" && holder != fe.Name() && inst.State == state.Online && view.Node(holder).Dead == nil {
			out = append(out, holding{g.Name, holder, inst.Generation, view.Node(holder).Lost != nil})
		}
	}
	return out, untried
}

// rehearse returns why this node could not take the group's disks now.
func (fe *Fencing) rehearse(ctx context.Context, view *state.State, h holding) error {
	ctx, cancel := context.WithTimeout(ctx, takeLimit)
	defer cancel()
	for _, vg := range view.Definition.Group(h.group).VolumeGroups {
		order := diskOrder{Group: h.group, VolumeGroup: vg}
		if _, err := fe.readDisks(ctx, fe.Name(), order); err != nil {
			return err
		}
		if h.silent {
			continue
		}
		if err := fe.compareKeys(ctx, h.holder, order); err != nil {
			return err
		}
	}
	return nil
}

// compareKeys asks the holder for its disks, because this node learns of added ones only at a takeover. A holder that
// does not answer is no fault of the disks.
func (fe *Fencing) compareKeys(ctx context.Context, holder string, o diskOrder) error {
	own, err := fe.readKeys(ctx, fe.Name(), o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, disksEvery)
	defer cancel()
	theirs, err := member.Ask[map[string]string](ctx, fe.Member, holder, rpcDiskKeys, o)
	if refused, ok := errors.AsType[*peer.RemoteError](err); ok {
		return fmt.Errorf("on %s: %s", holder, refused.Text)
	}
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		switch own[id] {
		case "":
			return fmt.Errorf("it does not count the disk %s to volume group %s. Add it to the volume group's PHYSICAL_VOLUMES", id, o.VolumeGroup)
		case theirs[id]:
			return fmt.Errorf("it has the same PR_key_value for the disk %s as node %s", id, holder)
		}
	}
	return nil
}

func (fe *Fencing) readKeys(ctx context.Context, _ string, o diskOrder) (map[string]string, error) {
	r, err := fe.volumeGroup(o)
	if err != nil {
		return nil, err
	}
	return fe.needs.Disks.Keys(ctx, r)
}
