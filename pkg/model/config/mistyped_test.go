package config

import (
	"strings"
	"testing"
	"time"
)

const withBackup = "name: c\nnodes: [a]\nstores: [{name: s, directory: /backup}]\nbackups:\n  - name: b\n"

func TestSyntaxErrorsNameTheirCause(t *testing.T) {
	for lines, want := range map[string]string{
		"at: */5 * * * *":                 `:6:9: a value that begins with * needs quotes: write "*/5 * * * *"`,
		"at: * * * * * # always":          `write "* * * * *"`,
		"at: @daily\n    keep: 2":         `write "@daily"`,
		"exclude: [core, *.tmp]":          `write "*.tmp"`,
		"exclude:\n      - *.tmp":         `write "*.tmp"`,
		"keep:\u00a02":                    "no-break space",
		"keep:\u00a02\n    retry: 1":      "no-break space",
		"keep: \u00a02":                   "no-break space",
		"keep: 2\n\u00a0\u00a0  retry: 1": "no-break space",
		"at: *nightly":                    "has no anchor",
	} {
		if _, err := DecodeCluster("f", []byte(withBackup+"    "+lines+"\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", lines, err, want)
		}
	}
}

func TestKeywordsAndUnitsAreCaseInsensitive(t *testing.T) {
	d, err := DecodeCluster("f", []byte(withBackup+"    compress: GZIP\n    timeout: 90min\n    max_age: 7D1H\n"+
		"resource_groups: [{name: G, nodes: [a], fallback: nfb}]\nwaivers: [{name: w, check: V1201, reason: known}]\n"))
	if err != nil {
		t.Fatal(err)
	}
	j, g := d.Backups[0], d.ResourceGroups[0]
	if j.Compress != "gzip" || j.Timeout != 90*time.Minute || j.MaxAge != 169*time.Hour || g.Fallback != "NFB" || g.Name != "G" {
		t.Errorf("%+v %+v", j, g)
	}
	if _, err := DecodeCluster("f", []byte(withBackup+"    max_age: 1M\n")); err == nil {
		t.Error("1M could be a month, and is taken")
	}
}
