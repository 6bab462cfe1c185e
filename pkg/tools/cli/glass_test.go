package cli

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// --break-glass passes the right arguments to the daemon's program, and rejects bad ones before running it. No daemon
// is contacted, because none runs.
func TestBreakGlass(t *testing.T) {
	file, err := filepath.Abs("c.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line   []string
		status int // of the program; -9 if it must not be run
		args   string
		exit   int
		says   string
	}{
		{[]string{"start", "resource_group", "rg1", "--break-glass"}, 0, "break-glass start --group=rg1", 0, ""},
		{[]string{"start", "rg", "rg1", "--break-glass", "CONFIRM=rg1 n2"}, 0, "break-glass start --group=rg1 --confirm=rg1 n2", 0, ""},
		{[]string{"start", "rg", "rg1", "-f", "c.yaml", "--break-glass"}, 0, "break-glass start --group=rg1 --file=" + file, 0, ""},
		{[]string{"start", "rg", "rg1", "--break-glass", "-f", "c.yaml"}, 0, "break-glass start --group=rg1 --file=" + file, 0, ""},
		{[]string{"stop", "rg", "rg1", "--break-glass"}, 0, "break-glass stop --group=rg1", 0, ""},
		{[]string{"offline", "rg", "rg1", "--break-glass"}, 3, "break-glass stop --group=rg1", exit.Failed, "because"},
		{[]string{"start", "rg", "rg1", "--break-glass"}, 2, "break-glass start --group=rg1", exit.NotFound, "because"},
		{[]string{"start", "rg", "rg1,rg2", "--break-glass"}, -9, "", exit.Incorrect, "one group at a time"},
		{[]string{"start", "rg", "rg1", "--break-glass", "NODE=node1"}, -9, "", exit.Incorrect, "NODE"},
		{[]string{"start", "rg", "rg1", "--break-glass", "CONFIRM= "}, -9, "", exit.Missing, "CONFIRM is empty"},
		{[]string{"start", "rg", "rg1", "CONFIRM=rg1 n2"}, -9, "", exit.Incorrect, "--break-glass"},
		{[]string{"start", "rg", "rg1", "--break-glass=yes"}, -9, "", exit.Incorrect, "takes no value"},
		{[]string{"stop", "rg", "rg1", "--break-glass", "CONFIRM=rg1"}, -9, "", exit.NotFound, "CONFIRM"},
		{[]string{"start", "cluster", "--break-glass"}, -9, "", exit.NotFound, "--break-glass"},
	} {
		l := newLab(t)
		ran := ""
		got := l.call(t.Context(), session.Env{Name: "clmgr", Glass: func(_ context.Context, _ session.Env, args []string) (int, string) {
			ran = strings.Join(args, " ")
			if c.status != 0 {
				return c.status, "because"
			}
			return 0, ""
		}}, c.line...)
		if got.status != c.exit || ran != c.args || !strings.Contains(got.errors, c.says) {
			t.Errorf("%q: status %d, ran %q, said %q", c.line, got.status, ran, got.errors)
		}
	}
}
