//go:build linux

package main

import (
	"slices"
	"testing"
)

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		out          string
		well, alarms bool
		codes        []string
	}{
		{out: `{"severity": "OK", "text": "All is well: 3 of 3", "problems": [{"code": "a", "severity": "INFO"}]}`,
			well: true},
		{out: `{"severity": "OK", "text": "In progress"}`},
		{out: `{"error": "no answer"}`, alarms: true},
		{out: "", alarms: true},
		{out: `{"severity": "ERROR", "problems": [{"code": "own", "severity": "WARNING", "group": "web"},
			{"code": "other", "severity": "ERROR", "group": "db"}, {"code": "node", "severity": "WARNING"}]}`,
			alarms: true, codes: []string{"node", "own"}},
	} {
		v := parseVerdict(c.out)
		codes := v.codes([]string{"web"})
		if v.well() != c.well || v.alarms() != c.alarms || !slices.Equal(codes, c.codes) {
			t.Errorf("%s: well %t, alarms %t, codes %q", c.out, v.well(), v.alarms(), codes)
		}
	}
}
