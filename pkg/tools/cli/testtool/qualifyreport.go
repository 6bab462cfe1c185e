package testtool

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// A Qualification is the report of `clmgr qualify cluster`.
type Qualification struct {
	Cluster string    `json:"cluster"`
	Version string    `json:"version"` // of clmgr
	Nodes   int       `json:"nodes"`
	Length  string    `json:"length"` // full, short, disks
	Began   time.Time `json:"began"`
	Seconds float64   `json:"seconds"`
	Result  string    `json:"result"` // PASSED if every point passed
	Points  []Point   `json:"points"`
}

// A Point is one thing that was tested.
type Point struct {
	Area   string `json:"area"`             // watchdog, state disk, failover, ...
	Object string `json:"object,omitempty"` // a node, an address, a test
	Result string `json:"result"`           // PASSED, FAILED, NOT RUN
	Saw    string `json:"saw"`
	Advice string `json:"advice,omitempty"` // what to do
	// Outages are the interruptions that the client saw in a failover, longest first.
	Outages []Outage `json:"outages,omitempty"`
}

func (r *Qualification) add(p Point) { r.Points = append(r.Points, p) }

func (r *Qualification) failed() []Point {
	return slices.DeleteFunc(slices.Clone(r.Points), func(p Point) bool { return p.Result != testFailed })
}

func (r *Qualification) judge() {
	r.Result = testPassed
	for i := range r.Points {
		// A client that could not measure does not make the cluster unfit.
		if p := &r.Points[i]; p.Result == testFailed || p.Result == testNotRun && p.Area != "client" {
			r.Result = testFailed
		}
	}
}

// tested copies the results of the failovers.
func (r *Qualification) tested(t *TestReport) {
	for i := range t.Tests {
		x := &t.Tests[i]
		p := Point{Area: "failover", Object: x.Test, Result: x.Result, Saw: x.Detail, Outages: x.Outages}
		switch x.Result {
		case testFailed:
			p.Advice = "see clmgr view log cl_testtool.log and clmgr query event"
		case testNotRun:
			p.Saw = "not run, because the test stopped earlier"
		default:
			p.Saw = fmt.Sprintf("%.1f s; %s", x.Seconds, x.Detail)
			if k := slices.IndexFunc(x.Outages, func(o Outage) bool { return o.Open }); k >= 0 {
				p.Result, p.Advice = testFailed, "the group is online, but its address does not answer this machine; check routes, firewalls and ARP"
			}
		}
		r.add(p)
	}
	if t.Restored {
		r.add(Point{Area: "restore", Result: testPassed, Saw: "nodes and groups are as they were before"})
	} else {
		r.add(Point{Area: "restore", Result: testFailed, Saw: strings.Join(t.Differs, "; "), Advice: "clmgr check"})
	}
}

// text formats the report for people, with one block per point, so that it can be printed and sent.
func (r *Qualification) text(place *time.Location) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Acceptance test of the cluster %s\n", r.Cluster)
	began := r.Began.In(place)
	fmt.Fprintf(&b, "%s to %s, %s, %s, Holdfast %s\n\n", began.Format("2006-01-02 15:04:05"), began.Add(time.Duration(r.Seconds*float64(time.Second))).Format("15:04:05"),
		r.Length, console.Count(r.Nodes, "node"), console.OrUnknown(r.Version))
	good := 0
	worst := Outage{}
	for i := range r.Points {
		p := &r.Points[i]
		if p.Result == testPassed {
			good++
		}
		saw := p.Saw
		if len(p.Outages) > 0 {
			saw += fmt.Sprintf("; the client had no answer for %.1f s (%s)", p.Outages[0].Seconds, p.Outages[0].Address)
			if p.Outages[0].Seconds > worst.Seconds {
				worst = p.Outages[0]
			}
		}
		entry(&b, fmt.Sprintf("%-8s ", p.Result), strings.TrimSpace(p.Area+" "+p.Object)+": "+saw)
		if p.Advice != "" {
			entry(&b, strings.Repeat(" ", 9), "To do: "+p.Advice)
		}
	}
	fmt.Fprintf(&b, "\nResult: %s (%d of %s passed)", r.Result, good, console.Count(len(r.Points), "point"))
	if worst.Seconds > 0 {
		fmt.Fprintf(&b, "; longest outage %.1f s (%s)", worst.Seconds, worst.Address)
	}
	b.WriteString("\n")
	return b.String()
}

// entry writes a text with a hanging indent, 78 columns wide, because reports are also read in email.
func entry(b *strings.Builder, mark, text string) {
	for i, l := range console.Wrap(text, 78-len(mark)) {
		if i > 0 {
			mark = strings.Repeat(" ", len(mark))
		}
		b.WriteString(mark + l + "\n")
	}
}
