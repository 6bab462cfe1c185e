package state

import (
	"strings"
	"testing"
	"time"
)

// A new token for a node revokes the previous one, and a refusal can be determined without a log entry.
func TestNewTokenRevokesPreviousToken(t *testing.T) {
	apply := founded(t, "a", "b")
	hash := func(c string) string { return strings.Repeat(c, 64) }
	apply(Command{TokenAdd: &TokenAdd{Hash: hash("1"), Node: "b", Expires: t0.Add(time.Hour)}})
	apply(Command{TokenAdd: &TokenAdd{Hash: hash("2"), Node: "a", Expires: t0.Add(time.Hour)}})
	s := apply(Command{TokenAdd: &TokenAdd{Hash: hash("3"), Node: "b", Expires: t0.Add(time.Hour), Sole: true}})
	for h, want := range map[string]string{hash("1"): "not known", hash("2"): "for node a", hash("3"): ""} {
		if got := s.RefusesToken(&TokenUse{Hash: h, Node: "b"}, t0); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("token %.1s: %q", h, got)
		}
	}
	if got := s.RefusesToken(&TokenUse{Hash: hash("3"), Node: "b"}, t0.Add(2*time.Hour)); !strings.Contains(got, "expired") {
		t.Errorf("%q", got)
	}
}
