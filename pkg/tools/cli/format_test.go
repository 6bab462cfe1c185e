package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Without a name, the next unformatted volume is formatted, and its file is created if necessary.
func TestFormatDefaultsToUnformattedVolume(t *testing.T) {
	l := newLab(t)
	yaml, _ := l.backend.YAML()
	missing := t.TempDir() + "/repo.vol"
	l.backend.SetYAML(yaml + "repositories: [{name: one, device: " + missing + "}, {name: two, device: /dev/no-such-disk}]\n")
	l.backend.Change(func(st *api.Status) { st.Cluster.Repository = &api.Repository{Name: "one", Alive: true} })
	var asked api.Request
	l.backend.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
		asked = r
		return api.Reply{Sentence: "repository one is formatted"}, nil
	}
	if got := l.run("format", "repository"); got.status != exit.Missing || !strings.Contains(got.errors, "This creates the file "+missing+" with 64 MiB") || asked.Op != "" {
		t.Errorf("unasked: %d %q", got.status, got.errors)
	}
	got := l.call(t.Context(), session.Env{Terminal: true, Stdin: strings.NewReader("yes\n")}, "format", "repository")
	if got.status != 0 || asked.Repository != "one" || asked.Create != 64<<20 || !strings.Contains(got.out, "clmgr format repository two") {
		t.Errorf("%d %q %q: %+v", got.status, got.out, got.errors, asked)
	}
	if got := l.run("-f", "format", "repository", "one", "SIZE=100M"); got.status != 0 || asked.Create != 100<<20 {
		t.Errorf("%d %q: %+v", got.status, got.errors, asked)
	}
	if got := l.run("-f", "format", "repository", "two"); got.status != 0 || asked.Create != 0 {
		t.Errorf("a device is never made: %d %q: %+v", got.status, got.errors, asked)
	}
	for line, status := range map[string]int{"SIZE=1M": exit.Incorrect, "three": exit.NotFound} {
		if got := l.run("-f", "format", "repository", line); got.status != status {
			t.Errorf("%s: %d %q", line, got.status, got.errors)
		}
	}
}
