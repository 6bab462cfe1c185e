package cli

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestNothingToDoNeedsLeader(t *testing.T) {
	for _, line := range []string{"modify service_ip svc1 ADDRESS=10.1.1.10", "undo", "sync cluster VERIFY=no"} {
		l := newLab(t)
		l.backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = nil })
		l.backend.ConfirmError = api.Errorf(api.CodeRefused, "not confirmed") // a missing leader would be waited for
		got := l.call(t.Context(), session.Env{Name: "clmgr"}, strings.Fields(line)...)
		if got.status == 0 || !strings.Contains(got.errors, "not confirmed") {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

// The node has the wanted value only because it has missed a change.
func TestChangeIsMadeAfterCatchingUp(t *testing.T) {
	l := newLab(t)
	l.backend.ChangeYAML(strings.Replace(twoGroups, "10.1.1.10", "10.1.1.50", 1))
	var caughtUp atomic.Bool
	l.backend.Own = []api.Answer{api.CallDefinition.Of(func(context.Context, api.DefinitionQuery) (api.Definition, error) {
		text, version := l.backend.YAML()
		if !caughtUp.Swap(true) {
			text, version = twoGroups, version-1
		}
		return api.Definition{YAML: text, Version: version}, nil
	})}
	got := l.call(t.Context(), session.Env{Name: "clmgr"}, "modify", "service_ip", "svc1", "ADDRESS=10.1.1.10")
	if text, _ := l.backend.YAML(); got.status != 0 || strings.Contains(text, "10.1.1.50") {
		t.Errorf("%+v\n%s", got, text)
	}
}

func TestOldDefinitionIsShownWithWarning(t *testing.T) {
	for _, line := range []string{"export", "diff", "--plan modify service_ip svc1 ADDRESS=10.1.1.50"} {
		l := newLab(t)
		fresh := l.call(t.Context(), session.Env{Name: "clmgr"}, strings.Fields(line)...)
		l.backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = nil })
		old := l.call(t.Context(), session.Env{Name: "clmgr"}, strings.Fields(line)...)
		if fresh.errors != "" || old.status != 0 || strings.Count(old.errors, "may be old") != 1 {
			t.Errorf("%s with a leader: %+v\nwithout: %+v", line, fresh, old)
		}
	}
}

func TestMissingObjectInOldDefinitionHasWarning(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = nil })
	got := l.call(t.Context(), session.Env{Name: "clmgr"}, "modify", "service_ip", "svc9", "ADDRESS=10.1.1.50")
	if got.status == 0 || !strings.Contains(got.errors, "may be old") {
		t.Errorf("%+v", got)
	}
}
