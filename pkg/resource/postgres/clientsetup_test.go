package postgres

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// A certificate has expired or is about to. One that lives for a day is not due for most of it.
func TestEndOfACertificateIsShown(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, c := range []struct {
		age, left time.Duration
		want      string
	}{{300 * day, 65 * day, ""}, {360 * day, 5 * day, "expires at"}, {0, -day, "expired at"}, {-day, 9 * day, "not valid before"}, {day / 2, day / 4, ""}} {
		risks := certificateRisks(pgserver.ClientSetup{Certificate: &pgserver.Certificate{File: "/a", From: now.Add(-c.age), Until: now.Add(c.left)}}, now)
		if (len(risks) == 0) != (c.want == "") || len(risks) > 0 && !strings.Contains(risks[0].What, c.want) {
			t.Errorf("%+v: %+v", c, risks)
		}
	}
}

func TestEndOfARoleIsShownTwoWeeksAhead(t *testing.T) {
	now := time.Now()
	risks := roleRisks(pgserver.ClientSetup{RoleEnds: map[string]time.Time{"soon": now.AddDate(0, 0, 13), "later": now.AddDate(0, 0, 15)}}, now)
	if len(risks) != 1 || !strings.Contains(risks[0].What, "role soon") {
		t.Errorf("%+v", risks)
	}
}

// A client's address changes in the name service, and the nodes see that one after the other.
func TestDifferenceOfAHostNameMustLast(t *testing.T) {
	var s pendingRisks
	now, old, moved := time.Now(), &pgserver.ClientSetup{Hosts: map[string]string{"app": "10.0.0.1"}}, &pgserver.ClientSetup{Hosts: map[string]string{"app": ""}}
	for i, step := range []struct {
		theirs *pgserver.ClientSetup
		want   int
	}{{moved, 0}, {moved, 0}, {old, 0}, {nil, 0}, {moved, 0}, {moved, 0}, {moved, 1}, {old, 0}} {
		if got := s.lasting(clientSetupRisks("b", old, step.theirs), now.Add(time.Duration(i)*clientSetupEvery)); len(got) != step.want {
			t.Errorf("look %d: %+v", i, got)
		}
	}
}
