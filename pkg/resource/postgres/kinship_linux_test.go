package postgres

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// Another copy is chosen while this standby runs. It must not be there to connect when that copy becomes the primary.
func TestKeptCopyIsDownUntilItIsCompared(t *testing.T) {
	a, c := realStandby(t)
	f := &follower{app: a, send: func(copies.Standby) {}}
	c.view.Holder, c.view.Copies = "", &copies.Set{Version: 3, Current: []string{"b"}, Kept: []string{"a"}, Primary: "b", Chosen: "b"}
	for _, when := range []string{"at first", "without a primary", "with a primary that cannot be asked"} {
		if when == "with a primary that cannot be asked" {
			c.view.Holder, c.view.Online = "b", true
		}
		f.pass(t.Context(), c.view)
		if s, err := a.sight(t.Context()); err != nil || s.Role != pgserver.Down {
			t.Fatalf("%s, it is %+v, %v", when, s, err)
		}
	}
}
