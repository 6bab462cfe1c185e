package pgserver

import (
	"testing"
	"time"
)

func (s Server) expectKinship(t *testing.T, want Kinship) {
	t.Helper()
	if got, err := s.Kinship(t.Context()); got != want || err != nil {
		t.Errorf("want kinship %d, got %d, %v", want, got, err)
	}
}

// The standby is promoted by hand. The primary then takes the same timeline at the same position, and later the next.
func TestCopyOnATimelineOfTheSameNumberIsAStranger(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	p.replay(t, "insert into public.orders values (10001)")
	p.primary.mustRun(t, "pg_ctl", "stop", "-D", p.primary.Data)
	must(t, p.standby.Promote(ctx))
	p.primary.expectKinship(t, Ancestor) // as after a move
	p.standby.after(t, "insert into public.orders values (-1)")
	p.standby.mustRun(t, "pg_ctl", "stop", "-D", p.standby.Data)
	for i := range 2 {
		if i > 0 {
			p.primary.mustRun(t, "pg_ctl", "stop", "-D", p.primary.Data)
		}
		p.primary.Session.Close()
		must(t, p.primary.Secure(ctx))
		must(t, p.primary.Start(ctx, time.Minute))
		must(t, p.primary.Promote(ctx))
		p.primary.after(t, "insert into public.orders select generate_series(1, 10000)")
	}
	if d, err := p.standby.Diagnose(ctx, 0); err != nil || d.Need != Nothing {
		t.Fatalf("the numbers alone should show nothing: %+v, %v", d, err)
	}
	p.standby.expectKinship(t, Stranger)
}

// An ordinary crash must still end in a rewind.
func TestCrashedPrimaryIsABranch(t *testing.T) {
	p := realPair(t)
	p.crashAndPromote(t)
	must(t, p.primary.Recover(t.Context()))
	p.primary.expectKinship(t, Branch)
}
