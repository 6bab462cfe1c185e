package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A user at a terminal sees a preview without a prompt. The output for scripts is unchanged.
func TestPreviewIsShownOnlyOnTerminal(t *testing.T) {
	for _, tc := range []struct {
		name string
		env  session.Env
		args []string
		err  error
		want bool
	}{
		{"a terminal", session.Env{Terminal: true, Columns: 100, Width: 100}, nil, nil, true},
		{"a pipe", session.Env{Terminal: true, Width: 100}, nil, nil, false},
		{"JSON on a terminal", session.Env{Terminal: true, Columns: 100, Width: 100}, []string{"-o", "json"}, nil, false},
		{"a daemon that has no preview", session.Env{Terminal: true, Columns: 100, Width: 100}, nil, api.Errorf(api.CodeNotFound, "unknown call"), false},
	} {
		l := newLab(t)
		l.accept(movedTo2)
		l.backend.Own = []api.Answer{api.CallPreview.Of(func(_ context.Context, q api.PreviewRequest) (api.Preview, error) {
			return api.Preview{Steps: []api.PreviewStep{{Op: "release", Group: q.Groups[0], Node: "node1"}, {Op: "acquire", Group: q.Groups[0], Node: q.Node}},
				Groups: []api.PreviewGroup{{Group: q.Groups[0], After: []api.PreviewPlace{{Node: q.Node, State: api.GroupOnline}}}}}, tc.err
		})}
		got := l.call(t.Context(), tc.env, append(tc.args, "move", "resource_group", "rg1", "NODE=node2")...)
		const told = "This will happen:\n  stop rg1 on node1\n  start rg1 on node2\n  then rg1 runs on node2\n"
		if got.status != 0 || strings.HasPrefix(got.out, told) != tc.want || strings.Contains(got.out+got.errors, "will happen") != tc.want || len(l.backend.Requests()) != 1 {
			t.Errorf("%s: %d %q %q", tc.name, got.status, got.out, got.errors)
		}
	}
}

// Any operation that stops a group says so first, also one that is not meant to stop anything.
func TestUnexpectedStopIsAnnounced(t *testing.T) {
	for _, command := range []string{"resume resource_group rg1", "clear resource_group rg1", "unset priority rg1", "online node node2"} {
		for op, want := range map[string]bool{"release": true, "acquire": false} {
			l := newLab(t)
			l.accept(movedTo2)
			l.backend.Own = []api.Answer{api.CallPreview.Of(func(context.Context, api.PreviewRequest) (api.Preview, error) {
				return api.Preview{Steps: []api.PreviewStep{{Op: op, Group: "rg1", Node: "node1"}}}, nil
			})}
			got := l.call(t.Context(), session.Env{Terminal: true, Columns: 100, Width: 100}, strings.Fields("--no-wait "+command)...)
			if got.status != 0 || strings.HasPrefix(got.out, "This will happen:\n") != want {
				t.Errorf("%s, with the step %s: %d %q %q", command, op, got.status, got.out, got.errors)
			}
		}
	}
}
