package keys

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

func TestAccessFileExpiryIsAnnounced(t *testing.T) {
	end := time.Date(2027, 6, 1, 0, 0, 0, 0, time.UTC)
	view := &state.State{Clients: map[string]*state.Client{
		"prometheus": {Name: "prometheus", Role: "view", Expires: end},
		"phone":      {Name: "phone", Role: "view", Expires: end, Login: state.LoginInUse}}}
	for days, want := range map[int]string{-31: "", -29: "access_expiring prometheus", 1: "access_expired prometheus", 8: ""} {
		got := ""
		for _, c := range expiring(view, end.AddDate(0, 0, days)) {
			got += c.Code + " " + c.Object
		}
		if got != want {
			t.Errorf("%d days after the end: %q, want %q", days, got, want)
		}
	}
}
