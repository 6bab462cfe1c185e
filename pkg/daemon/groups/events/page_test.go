package events

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var (
	moment = regexp.MustCompile(`\w{3} [ \d]\d (\d{4} )?\d\d:\d\d:\d\d( \d{4})?`)
	day    = regexp.MustCompile(`: \w{3} TIME`)
	said   = regexp.MustCompile(`(?m)^:start_server\[pre\] [^/].*\n`)
)

// The example in docs/tasks/events.md matches the real hacmp.out, except for times and the command's output.
func TestDocsMatchHacmpOut(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/tasks/events.md")
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(string(page), "## hacmp.out\n")
	_, shown, _ = strings.Cut(shown, "```\n")
	shown, _, _ = strings.Cut(shown, "```")
	same := func(text string) string {
		return strings.TrimSpace(said.ReplaceAllString(day.ReplaceAllString(moment.ReplaceAllString(text, "TIME"), ": TIME"), ""))
	}
	synctest.Test(t, func(t *testing.T) {
		r := newEventRig(t)
		r.node, r.begun = "node1", true
		d := eventDefinition(cluster.EventCommands{Name: "start_server", Pre: []string{"/run/note.sh"}})
		if err := r.Group(t.Context(), d, "app_rg").Around(t.Context(), "start_server", "app", true, func() error { return nil }); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if got := same(r.out.String()); got != same(shown) || got == "" {
			t.Errorf("the page shows\n%s\nand this is written:\n%s", same(shown), got)
		}
	})
}
