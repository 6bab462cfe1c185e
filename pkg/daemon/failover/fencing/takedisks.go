package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The leader takes a silent node's disks in two steps, through nodes that see them. First all reservations are read, so
// that nothing is taken unless everything can be. Then the leader confirms its term, and only then are the keys that
// were read preempted. So the order of a deposed leader names a key that is gone, and cannot hit the next owner.
//
// A preempt cannot be undone, and one that fails may have taken some disks. So the log says before the first that the
// node must reset. From then on no leader grants it a lease.

const (
	rpcReadDisks    = "disks-read"
	rpcPreemptDisks = "disks-preempt"
	rpcDiskKeys     = "disks-keys"
)

// takeLimit bounds one step for one volume group.
const takeLimit = 5 * time.Minute

var errCannotTake = errors.New("this node's system cannot take disks away; that needs AIX")

// A diskOrder names a volume group of the definition.
type diskOrder struct {
	Group       string                 `json:"group"`
	VolumeGroup string                 `json:"volume_group"`
	Found       []executor.Reservation `json:"found,omitempty"`
	by          string
}

// takeDisks takes all disks of the shot's groups, and returns the proof.
func (fe *Fencing) takeDisks(ctx context.Context, term uint64, aim leader.Shot, still func() error) (string, error) {
	view := fe.View()
	var orders []*diskOrder
	for _, name := range aim.Groups {
		by := takerOf(view, name)
		if by == "" {
			return "", fmt.Errorf("no node of group %s is up that has passed the trial of disks", name)
		}
		for _, vg := range view.Definition.Group(name).VolumeGroups {
			orders = append(orders, &diskOrder{Group: name, VolumeGroup: vg, by: by})
		}
	}
	if err := fe.sendAll(ctx, rpcReadDisks, orders); err != nil {
		return "", fmt.Errorf("no disk was taken: %w", err)
	}
	if err := still(); err != nil {
		return "", err
	}
	if err := fe.endLease(ctx, term, aim.Subject); err != nil {
		return "", err
	}
	if err := fe.sendAll(ctx, rpcPreemptDisks, orders); err != nil {
		return "", err
	}
	disks := 0
	for _, o := range orders {
		disks += len(o.Found)
	}
	return fmt.Sprintf("all disks of %s (%d) were taken from node %s, and read back as reserved for another node",
		strings.Join(aim.Groups, " and "), disks, aim.Subject.Node), nil
}

// endLease commits that the incarnation must reset if it still runs.
func (fe *Fencing) endLease(ctx context.Context, term uint64, s lease.Subject) error {
	reset := &state.ResetNode{Node: s.Node, Incarnation: s.Incarnation, Reason: "its disks are being taken"}
	r, err := fe.Commit(ctx, &state.Command{Term: term, ResetNode: reset})
	switch {
	case err != nil:
		return calledOff("no disk was taken, because the decision could not be committed: " + err.Error())
	case r.Refused != "":
		return calledOff("no disk was taken: " + r.Refused)
	}
	return nil
}

// takerOf returns the first node of the group's list that can take its disks, which is usually the next owner.
func takerOf(view *state.State, group string) string {
	if g := view.Definition.Group(group); g != nil {
		for _, name := range g.Nodes {
			if view.Node(name).Alive() && view.PassedDiskTrial(name) {
				return name
			}
		}
	}
	return ""
}

// sendAll carries the orders out side by side, and keeps what they found.
func (fe *Fencing) sendAll(ctx context.Context, rpc string, orders []*diskOrder) error {
	ctx, cancel := context.WithTimeout(ctx, takeLimit)
	defer cancel()
	errs := make([]error, len(orders))
	var wg sync.WaitGroup
	for i, o := range orders {
		wg.Go(func() { o.Found, errs[i] = member.Ask[[]executor.Reservation](ctx, fe.Member, o.by, rpc, *o) })
	}
	wg.Wait()
	if at := slices.IndexFunc(errs, func(err error) bool { return err != nil }); at >= 0 {
		return errs[at]
	}
	return nil
}

// volumeGroup returns the resource that an order names.
func (fe *Fencing) volumeGroup(o diskOrder) (executor.Resource, error) {
	d := fe.View().Definition
	if fe.needs.Disks == nil {
		return executor.Resource{}, errCannotTake
	}
	if d != nil && d.Group(o.Group) != nil {
		all, err := resources.VolumeGroupsOf(d, d.Group(o.Group))
		if at := slices.IndexFunc(all, func(r executor.Resource) bool { return r.Name == o.VolumeGroup }); err == nil && at >= 0 {
			return all[at], nil
		}
	}
	return executor.Resource{}, fmt.Errorf("group %s has no volume group %s", o.Group, o.VolumeGroup)
}

func (fe *Fencing) readDisks(ctx context.Context, _ string, o diskOrder) ([]executor.Reservation, error) {
	r, err := fe.volumeGroup(o)
	if err != nil {
		return nil, err
	}
	return fe.needs.Disks.Reservations(ctx, r)
}

// preemptDisks obeys only the leader, and only while this node too sees the group on a silent node.
func (fe *Fencing) preemptDisks(ctx context.Context, from string, o diskOrder) ([]executor.Reservation, error) {
	r, err := fe.volumeGroup(o)
	if err != nil {
		return nil, err
	}
	view := fe.View()
	if holder, _ := view.Group(o.Group).Holder(); from != fe.Leader() || holder == "" || view.Node(holder).Lost == nil {
		return nil, fmt.Errorf("node %s does not see group %s on a silent node", fe.Name(), o.Group)
	}
	return o.Found, fe.needs.Disks.Preempt(ctx, r, o.Found)
}
