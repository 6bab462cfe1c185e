package problem

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestSentenceIsMadeFromValue(t *testing.T) {
	base := SeemsToRunTwice.About("db").In("db_rg").On("n2").With("other", "{node}")
	changed := base.With("other", "web")
	if got := base.What(); got != "application db seems to run on n2, although another node has db_rg" {
		t.Errorf("the subject: %q", got)
	}
	if !strings.Contains(base.Why(), "application {node},") || !strings.Contains(changed.Why(), "application web,") {
		t.Errorf("arguments are expanded again, or shared between copies: %q, %q", base.Why(), changed.Why())
	}
}

func TestErrorsFindKindAndCauseBehind(t *testing.T) {
	err := fmt.Errorf("start: %w", GroupNowhere.About("a").From(NodeSilent.About("n1").From(io.EOF)))
	for target, want := range map[error]bool{GroupNowhere: true, NodeDown: true, io.EOF: true, NodeStopped: false} {
		if errors.Is(err, target) != want {
			t.Errorf("errors.Is(%q, %q) should be %v", err, target, want)
		}
	}
}

func TestEachProblemHasOneCompleteEntry(t *testing.T) {
	entries := map[string]int{}
	for _, k := range Catalogue() {
		if k.Severity != "" && k.Meaning != "" {
			entries[k.Code]++
		}
	}
	for _, e := range Entries() {
		if entries[e.Code] != 1 || !strings.HasSuffix(e.Meaning, ".") || !strings.Contains(e.Remedy, " ") || e.Command == "COMMAND" {
			t.Errorf("%d entries, the first is %+v", entries[e.Code], e)
		}
	}
}
