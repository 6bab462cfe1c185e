package footprint

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

func TestTheFirstEndOfALoginIsNamedTwoWeeksAhead(t *testing.T) {
	now := time.Now()
	in := func(days int) time.Time { return now.AddDate(0, 0, days) }
	for _, c := range []struct {
		account, password time.Time
		want              drift.Expiry
	}{
		{}, {account: in(15), password: in(15)},
		{account: in(13), want: drift.Expiry{Path: "user shop", At: in(13)}},
		{account: in(30), password: in(2), want: drift.Expiry{Path: "user shop", At: in(2), Password: true}},
		{account: in(-1), password: in(2), want: drift.Expiry{Path: "user shop", At: in(-1), Past: true}},
	} {
		l := &Look{now: now, m: &Machine{Directory: &node{accountEnds: c.account, passwordEnds: c.password}}}
		if got := append(l.endingLogins([]string{"shop"}), drift.Expiry{}); got[0] != c.want {
			t.Errorf("%+v: %+v", c, got[0])
		}
	}
}
