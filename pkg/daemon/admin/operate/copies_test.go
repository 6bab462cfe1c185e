package operate

import (
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestDecisionAboutCopyNeedsTheVersionShown(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	o := New(c.Member("n1"), Needs{Board: fakeBoard{}})
	d.MirroredDisks = []cluster.MirroredDisk{{Name: "shop", Disk: "/dev/vg0/shop"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, MirroredDisks: []string{"shop"}}}
	d.Defaults()
	c.Found(d)
	format := &copies.Command{Group: "db", Source: &copies.Source{Node: "n1", Formatted: true}}
	if res, err := o.Commit(t.Context(), &state.Command{Copy: format}); err != nil || res.Refused != "" {
		t.Fatal(res, err)
	}
	set := func() *copies.Set { return o.View().Group("db").Copies }
	decide := func(op api.Op, node string, version uint64) (refused string) {
		r, err := o.Do(t.Context(), api.Caller{User: "mary"}, api.Request{Op: op, Groups: []string{"db"}, Node: node, Confirm: node, CopiesVersion: version})
		if err != nil {
			t.Fatal(err)
		}
		return r.Refused
	}
	first := set().Version
	if decide(api.OpConfirmLoss, "n2", first+1) == "" || decide(api.OpConfirmLoss, "n2", first) != "" || !slices.Equal(set().Current, []string{"n2"}) {
		t.Fatalf("after the loss: %+v", set())
	}
	if decide(api.OpDiscardCopy, "n1", first) == "" || !set().IsKept("n1") {
		t.Errorf("discarded under an old version: %+v", set())
	}
	if why := decide(api.OpDiscardCopy, "n1", set().Version); why != "" || set().IsKept("n1") {
		t.Errorf("%s: %+v", why, set())
	}
}
