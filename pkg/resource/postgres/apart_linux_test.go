package postgres

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// Somebody promotes the standby of a group that is offline, and stops it later.
func TestPromotionByHandIsAnnouncedUntilItIsDecided(t *testing.T) {
	a, c := realStandby(t)
	ctx, f := t.Context(), &follower{app: a, send: func(copies.Standby) {}}
	c.view.Holder, c.view.Copies = "", &copies.Set{Version: 2, Current: []string{"a", "b"}, Primary: "b"}
	c.values[[2]string{"b", promiseAttribute}] = "0/1@1"
	want := func(when string, apart copies.Apartness) {
		t.Helper()
		f.pass(ctx, c.view)
		if said, _ := c.Attribute("db", "a", copies.ApartAttribute); said != string(apart) {
			t.Errorf("%s, it says %q", when, said)
		}
	}
	want("as a standby", "")
	a.sql(t, "select pg_promote()")
	want("as a primary", copies.RunsApart)
	if err := a.dir.Halt(ctx); err != nil {
		t.Fatal(err)
	}
	want("after its stop", copies.RanApart)
	a.forgetApart(c.view)
	want("if nobody saw it run", copies.RanApart)
	c.view.Copies = &copies.Set{Version: 3, Current: []string{"b"}, Kept: []string{"a"}, Primary: "b", Chosen: "b"}
	want("once the other copy is chosen", "")
}
