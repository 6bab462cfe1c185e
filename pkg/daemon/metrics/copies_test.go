package metrics

import (
	"strings"
	"testing"
)

func TestCopiesAreExported(t *testing.T) {
	m := New("")
	m.SetSource(func() Sample {
		return Sample{Copies: []Copy{{Group: "db", Node: "node2", State: "kept", Standby: "unknown"}}}
	})
	got := scrape(t, m)
	for _, want := range []string{`holdfast_copy_state{group="db",node="node2",state="kept"} 1`, `holdfast_copy_state{group="db",node="node2",state="current"} 0`,
		`holdfast_standby_state{group="db",node="node2",state="unknown"} 1`, `holdfast_standby_state{group="db",node="node2",state="running"} 0`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing", want)
		}
	}
}
