package cli

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cli/session"
)

// A node that has just booted cannot say what a change would stop. The change waits for that.
func TestChangeWaitsForItsPlan(t *testing.T) {
	l := newLab(t)
	var calls atomic.Int32
	l.backend.Own = []api.Answer{api.CallDiff.Of(func(context.Context, api.DefinitionText) (api.Diff, error) {
		if calls.Add(1) < 3 {
			return api.Diff{}, api.Errorf(api.CodeUnavailable, "this node has not caught up")
		}
		return api.Diff{Disruptive: []string{"group rg1 stops"}}, nil
	})}
	got := l.call(t.Context(), session.Env{Name: "clmgr"}, "modify", "resource_group", "rg1", "NODES=node2")
	if got.status != 0 || !strings.Contains(got.errors, "group rg1 stops") {
		t.Errorf("%+v", got)
	}
}
