package scenario

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
)

// A node's death that costs the majority moves nothing, whatever the planner would do.
func TestLiveCountsVotes(t *testing.T) {
	doc, err := config.DecodeScenario("small.yaml", []byte(small))
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(doc.Cluster, doc.Start)
	w.play(&StepReport{}, func(w *world) { w.join("node1"); w.join("node2") })
	now := time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC)
	text := func(v *scheduler.Votes, steps ...string) (string, bool) {
		r, err := Live(w.s, now, steps, v)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		if err := r.Text(&b); err != nil {
			t.Fatal(err)
		}
		return b.String(), r.OK
	}
	unformatted := &scheduler.Votes{Have: true, Total: 1, Alive: 1, Nodes: []string{"node1"}, Remedy: "clmgr format repository repo"}
	got, ok := text(unformatted, "crash node1", "online app_rg")
	if ok || strings.Contains(got, "acquire") || strings.Contains(got, "ONLINE") || !strings.Contains(got, "0 of 1 votes would be left, but 1 is needed") ||
		!strings.Contains(got, "clmgr format repository repo") || !strings.Contains(got, "refused: the cluster has no majority") {
		t.Error(got)
	}
	if got, ok = text(unformatted, "crash node2"); !ok {
		t.Errorf("a node without a vote takes the majority with it: %s", got)
	}
	if got, ok = text(&scheduler.Votes{Have: true, Total: 3, Alive: 3, Nodes: []string{"node1", "node2"}}, "crash node1"); !ok || !strings.Contains(got, "acquire app_rg on node2") {
		t.Error(got)
	}
}
