package cluster

import (
	"os"
	"strings"
	"testing"
)

// The documentation lists every event that can have commands, and where they run.
func TestEventsAreDocumented(t *testing.T) {
	b, err := os.ReadFile("../../../docs/tasks/events.md")
	if err != nil {
		t.Fatal(err)
	}
	where := map[EventKind]string{EventOfCluster: "every node", EventOfGroup: "the node that does it",
		EventOfResource: "the node that does it, for each resource"}
	for _, e := range KnownEvents() {
		if row := "| `" + e.Name + "` | " + where[e.Kind] + " | " + e.Doc + " |\n"; !strings.Contains(string(b), row) {
			t.Errorf("docs/tasks/events.md lacks %s", row)
		}
	}
}
