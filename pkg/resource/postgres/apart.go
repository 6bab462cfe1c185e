package postgres

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// announceApart tells the planner that somebody has made this copy a primary while nobody held the group. That is
// remembered after its stop, until an operator has chosen a copy, or a primary serves with which this one is compared.
// A failure is made good by the next pass.
func (a app) announceApart(v replica.View, role pgserver.Role) {
	_, said := a.o.Cluster.Attribute(a.r.Group, v.Self, copies.ApartAttribute)
	apart := copies.RanApart
	switch c := v.Copies; {
	case c.IsNew(), v.Online, role != pgserver.Primary && (c.IsKept(v.Self) || c.Chosen == v.Self):
		a.forgetApart(v)
		return
	case v.Holder != "":
		return
	case role == pgserver.Primary:
		apart = copies.RunsApart
	case !said && !(role == pgserver.Down && a.promotedUnseen(v)):
		return
	}
	_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, copies.ApartAttribute, &copies.Value{Text: string(apart)})
}

// promotedUnseen reports whether a stopped copy was promoted while the daemon did not look. A cold backup of the last
// primary has also run as one, but on that primary's timeline.
func (a app) promotedUnseen(v replica.View) bool {
	if a.promotedByHand(v) == nil {
		return false
	}
	wal, err := a.dir.WAL()
	return err == nil && wal.Timeline() > a.promise(v).Timeline
}

func (a app) forgetApart(v replica.View) {
	if _, said := a.o.Cluster.Attribute(a.r.Group, v.Self, copies.ApartAttribute); said {
		_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, copies.ApartAttribute, nil)
	}
}
