package adoption

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// surveyOf reads one letter for each of an address, a disk and an application, or for an application alone: r runs,
// d is degraded, ? is unknown, and - is stopped.
func surveyOf(letters string) survey {
	things := []thing{{Name: "ip", Sole: true}, {Name: "fs", Stage: 1, Sole: true}, {Name: "app", Stage: 2, App: true}}[3-len(letters):]
	for i, l := range letters {
		things[i].Status = map[rune]executor.Status{'r': executor.Running, 'd': executor.Degraded, '?': executor.Unknown, '-': executor.Stopped}[l]
	}
	return survey{Groups: map[string][]thing{"web": things}}
}

func TestFirstStartNeverStopsWhatMayServeClients(t *testing.T) {
	claim := func(c Claim) func(*survey) {
		c.Manager, c.Group = Pacemaker, "web"
		return func(s *survey) { s.Claims = []Claim{c} }
	}
	idle := claim(Claim{Runs: true, Idle: true})
	for _, c := range []struct {
		name, n1, n2 string
		change       func(*survey)
		concurrent   bool
		want         string
	}{
		{name: "nothing runs", n1: "---", n2: "---", want: "keep [] clear []"},
		{name: "on the second node", n1: "---", n2: "rrr", want: "keep [n2] clear []"},
		{name: "a unit on the standby too", n1: "--r", n2: "rrr", want: "keep [n2] clear []"},
		{name: "the standby is away", n1: "rrr", change: idle, want: "keep [n1] clear []"},
		{name: "units that packages started", n1: "--r", n2: "--r", want: "keep [] clear [n1 n2]"},
		{name: "a forgotten mount", n1: "---", n2: "-r-", want: "keep [] clear [n2]"},
		{name: "a new cluster lacks a node", n1: "---", want: "keep [] clear []"},
		{name: "only an application, twice", n1: "r", n2: "r", want: "keep [n1] clear []"},
		{name: "a clone", n1: "r", n2: "r", concurrent: true, want: "keep [n1 n2] clear []"},
		{name: "the start has to go on", n1: "---", n2: "rr-", change: idle, want: "keep [n2] clear []"},
		{name: "a gap", n1: "---", n2: "r-r", want: "only in part on node n2: it has ip, app, but fs is stopped"},
		{name: "a broken application", n1: "---", n2: "rrd", change: idle, want: "app is degraded"},
		{name: "an unknown application", n1: "---", n2: "rr?", change: idle, want: "app is unknown"},
		{name: "a wrong address and disk", n1: "---", n2: "--r", change: idle, want: "only in part on node n2"},
		{name: "mounted twice", n1: "-r-", n2: "rrr", want: "n1 has fs, and n2 has ip, fs"},
		{name: "it may run on the missing node", n1: "---", change: claim(Claim{}), want: "may still run on node n2"},
		{name: "still managed", n1: "---", n2: "rrr", change: claim(Claim{Runs: true}), want: "maintenance-mode"},
		{name: "unreadable", n1: "---", n2: "rrr", change: func(s *survey) { s.Unreadable = "read it" }, want: "n1 cannot read it"},
		{name: "no deadman", n1: "rrr", n2: "---", change: func(s *survey) { s.Unguarded = true }, want: "no deadman"},
		{name: "sbd", n1: "rrr", n2: "---", change: func(s *survey) { s.Unguarded, s.SBD = true, true }, want: "sbd has the watchdog"},
	} {
		g := &cluster.ResourceGroup{Name: "web", Nodes: []string{"n1", "n2"}}
		if c.concurrent {
			g.Startup = cluster.OnlineOnAllAvailable
		}
		first := surveyOf(c.n1)
		if c.change != nil {
			c.change(&first)
		}
		surveys := map[string]survey{"n1": first}
		if c.n2 != "" {
			surveys["n2"] = surveyOf(c.n2)
		}
		p := decide(g, g.Nodes, surveys)
		got := p.refused
		if got == "" {
			got = fmt.Sprint("keep ", p.keep, " clear ", p.clear)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
