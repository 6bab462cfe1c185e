package metrics

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	series = regexp.MustCompile(`(?m)^(holdfast_\w+)(?:\{(.*)\})? `)
	label  = regexp.MustCompile(`(\w+)="`)
)

// shown lists the series in a scrape, with their label names.
func shown(text string) []string {
	var out []string
	for _, m := range series.FindAllStringSubmatch(text, -1) {
		var labels []string
		for _, l := range label.FindAllStringSubmatch(m[2], -1) {
			labels = append(labels, l[1])
		}
		out = append(out, m[1]+" "+strings.Join(labels, ","))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Every series of the first release still exists with its labels, so existing dashboards and alerts keep working.
func TestReleasedSeriesRemainAvailable(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "released.txt"))
	if err != nil {
		t.Fatal(err)
	}
	now := shown(scrape(t, touched()))
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\n"); !slices.Contains(now, line) {
			t.Errorf("the series %s is gone", line)
		}
	}
}
