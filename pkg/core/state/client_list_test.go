package state

import (
	"testing"
	"time"
)

// Neither a link nor the digest of a certificate's public key can stand in for a browser's secret.
func TestOnlyRedeemedUnexpiredLoginIsAccepted(t *testing.T) {
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	end := now.Add(12 * time.Hour)
	l := ClientList{}
	for key, stage := range map[string]LoginStage{"certificate": "", "link": LoginLink, "browser": LoginInUse} {
		l[key] = &Client{Name: key, Key: key, Login: stage, Since: now, Expires: end}
	}
	if l.Login(LoginInUse, "certificate", now) != nil || l.Login(LoginInUse, "link", now) != nil {
		t.Error("a certificate or a link counts as a login")
	}
	if l.Login(LoginInUse, "browser", end.Add(-time.Second)) == nil || l.Login(LoginInUse, "browser", end) != nil {
		t.Error("the login does not end when it expires")
	}
}
