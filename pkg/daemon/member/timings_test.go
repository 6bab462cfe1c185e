package member

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A daemon opens the log with the timings that it last used, and reports when the log keeps running with older ones.
func TestNextStartUsesLastTimings(t *testing.T) {
	var said bytes.Buffer
	dir, log := t.TempDir(), slog.New(slog.NewTextHandler(&said, nil))
	first := NewTimings(dir, log)
	standard, err := lease.Profile("")
	if err != nil || first.Params() != standard {
		t.Fatalf("begins with %+v, %v", first.Params(), err)
	}
	if first.Follow(state.New(), "n1") {
		t.Error("without a definition, other timings are wanted")
	}
	view := &state.State{Definition: &cluster.Definition{Settings: cluster.Settings{Profile: "careful"}}}
	careful, _ := lease.Profile("careful")
	first.Follow(view, "n1")
	first.Store()
	if first.Params() != careful || !strings.Contains(said.String(), "elections use the new timings after the next start") {
		t.Errorf("after the change: %+v; said: %s", first.Params(), &said)
	}
	said.Reset()
	again := NewTimings(dir, log)
	again.Follow(view, "n1")
	if again.Params() != careful || said.Len() > 0 {
		t.Errorf("the next start has %+v; said: %s", again.Params(), &said)
	}
	if err := os.WriteFile(TimingsFile(dir), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if broken := NewTimings(dir, log); broken.Params() != standard || !strings.Contains(said.String(), "cannot read the stored timings") {
		t.Errorf("with a broken file: %+v; said: %s", broken.Params(), &said)
	}
}
