package state

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// One table gives the severity and advice for every event that can enter the history.
func TestEveryEventIsKnown(t *testing.T) {
	var sources []string
	for _, pattern := range []string{"*.go", "../../daemon/*.go", "../../daemon/*/*.go", "../../daemon/*/*/*.go"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, slices.DeleteFunc(found, func(path string) bool { return strings.HasSuffix(path, "_test.go") })...)
	}
	names := map[string]bool{}
	literal := regexp.MustCompile(`(?:Note\{Event:|\b[eE]vent[A-Z]\w* +=) "([a-z_]+)"|note(?:, [a-z.]+)? :?= "(server_[a-z_]+)"|, note = [A-Za-z.]+, "([a-z_]+)"`)
	for _, path := range sources {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range literal.FindAllStringSubmatch(string(text), -1) {
			names[m[1]+m[2]+m[3]] = true
		}
	}
	if len(names) < 70 || !names["node_paused"] || !names["quorum_at_risk"] || !names["server_restart"] {
		t.Fatalf("only %d events were found: %v", len(names), names)
	}
	for name := range names {
		if cluster.FindHappening(name) == nil {
			t.Errorf("the event %s is not in the table of happenings", name)
		}
	}
	for _, k := range cluster.KnownEvents() {
		if k.Kind == cluster.EventOfCluster && cluster.FindHappening(k.Name) == nil {
			t.Errorf("the event %s has commands, and is not in the table of happenings", k.Name)
		}
	}
}
