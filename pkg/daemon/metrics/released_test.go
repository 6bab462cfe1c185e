package metrics

import (
	"flag"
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

var recordRelease = flag.Bool("record-release", false, "add the series of this version to testdata/released.txt")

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

// Every series of a release still exists with its labels, so existing dashboards and alerts keep working.
func TestReleasedSeriesRemainAvailable(t *testing.T) {
	file := filepath.Join("testdata", "released.txt")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	now := shown(scrape(t, touched()))
	if *recordRelease {
		all := slices.Concat(strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), now)
		slices.Sort(all)
		if err := os.WriteFile(file, []byte(strings.Join(slices.Compact(all), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\n"); !slices.Contains(now, line) {
			t.Errorf("the series %s is gone", line)
		}
	}
}
