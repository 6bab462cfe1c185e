package account

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestLockKeepsTheExpiryDate(t *testing.T) {
	k, users := newKeeper(t)
	day := int64(20000)
	k.o.Now = func() time.Time { return time.Unix(day*secondsOfDay, 0) }
	if _, _, err := k.SetUser(t.Context(), "bob", Change{ID: 1005, Group: "staff", Home: "/h", Shell: "/s"}, 0); err != nil {
		t.Fatal(err)
	}
	byHand := func(expiry string) {
		users.Run(t.Context(), executor.Command{Path: "usermod", Args: []string{"-e", expiry, "--", "bob"}})
	}
	lock := func(locked bool, wantExpiry, wantError string) {
		t.Helper()
		_, _, err := New(k.o).SetUser(t.Context(), "bob", Change{Locked: &locked}, 0)
		_, row, _ := strings.Cut(users.Text("shadow"), "bob:")
		if got := strings.Split(row, ":")[6]; got != wantExpiry || (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
			t.Fatalf("locked %v: expiry %q, want %q; %v", locked, got, wantExpiry, err)
		}
	}
	byHand("20100")
	lock(true, "1", "")
	lock(true, "1", "")
	lock(false, "20100", "")

	byHand("") // the date does not come back
	lock(true, "1", "")
	lock(false, "", "")

	byHand("20100") // it passes during the lock
	lock(true, "1", "")
	day = 20100
	lock(false, "1", "expired on 2025-01-12")

	byHand("20050") // it had passed before
	lock(true, "20050", "")
	lock(false, "20050", "chage -E")
}
