package copies_test

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func ordinary(d *cluster.Definition) { d.ApplicationControllers[0].Promotable = false }
func renamed(d *cluster.Definition)  { d.ResourceGroups[0].Name = "shop" }
func otherData(d *cluster.Definition) {
	d.ApplicationControllers[0].Params = map[string]string{"pgdata": "/other"}
}

func TestDataOfHeldGroupCannotChange(t *testing.T) {
	l := serving(t)
	for _, edit := range []func(*cluster.Definition){ordinary, otherData, mirrored} {
		l.refused(l.define(edit), "clmgr offline resource_group db")
	}
	l.ok(l.define())
	l.want("current a b, kept c, partial")
	l.stop("a")
	l.ok(l.define(otherData))
	l.refused(l.acquire("a"), "not current")

	l = fresh(t, ordinary)
	l.start("a")
	l.refused(l.define(), "clmgr offline resource_group db")
}

func TestApplicationStaysReplicatedWhileCopyIsStale(t *testing.T) {
	l := serving(t)
	l.stop("a")
	l.refused(l.define(ordinary), "start on node c")
	l.ok(l.define(ordinary, listing("a", "b")))
	if l.set() != nil {
		t.Errorf("an ordinary group has %+v", l.set())
	}
	l = fresh(t)
	l.ok(l.define(ordinary))

	l = alone(t)
	l.stop("a")
	l.ok(l.define(func(d *cluster.Definition) { d.ResourceGroups[0].Applications = nil }))
}

func TestRecordFollowsRenamedGroup(t *testing.T) {
	l := alone(t)
	l.stop("a")
	l.refused(l.define(renamed, listing("b", "c")), "clmgr confirm data_loss db")
	l.ok(l.define(renamed))
	l.group = "shop"
	l.ok(l.online("b"))
	l.want("current a, kept c, partial")
	if l.set().Standbys != nil {
		t.Errorf("it has the reports of the old name: %v", l.set().Standbys)
	}
}

func TestSamePathInAnotherGroupIsOtherData(t *testing.T) {
	second := func(d *cluster.Definition) {
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: "second", Nodes: []string{"a", "d"}, Applications: []string{"pg"}})
	}
	l := serving(t)
	l.ok(l.define(second))
	l.group = "second"
	l.want("current, kept, partial")

	l = serving(t)
	l.stop("a")
	l.ok(l.define(renamed, listing("d")))
	l.group = "shop"
	l.want("current, kept, partial")
}

func TestLastCurrentNodeStaysInList(t *testing.T) {
	l := serving(t)
	l.stop("a")
	l.ok(l.define(listing("b", "c")))
	l.refused(l.define(listing("a", "c")), "only on b")
}

func TestNodeThatIsAddedAgainIsUnknown(t *testing.T) {
	l := serving(t)
	l.ok(l.attribute("b", "b", "status", &copies.Value{Text: "x"}))
	l.ok(l.stale("a", "b"))
	l.ok(l.overwrite("b", false))
	late := l.current("a", "b")
	l.ok(l.define(listing("a")))
	l.want("current a, kept, partial")
	if s := l.set(); s.Left != nil || s.Standbys != nil || s.Attributes != nil || s.Written != nil || len(s.Reported) != 1 {
		t.Errorf("left behind: %+v", s)
	}
	l.ok(l.define(listing("a", "b")))
	l.want("current a, kept b, partial")
	l.ok(l.standby("b", copies.Running))
	l.refused(late, "version")
}

func TestUnusedSourceCanLeaveList(t *testing.T) {
	l := fresh(t)
	l.ok(l.online("a"))
	l.ok(l.define(listing("a", "b")))
	l.want("current a, kept b, partial")
	l.ok(l.define(listing("b", "d")))
	l.want("current, kept, partial")
	l.ok(l.online("d"))
	l.want("current d, kept b, partial")
}
