package archive

import (
	"slices"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The lsmksysb output recorded by the self-test contains the line that a backup needs to be accepted.
func TestCapturedAIXImageListings(t *testing.T) {
	captures, err := fake.ReadCaptures("../../resource/aix/testdata")
	must(t, err)
	read := 0
	for path, records := range captures {
		for _, r := range records {
			if r.Command != "lsmksysb" || r.Status != 0 {
				continue
			}
			read++
			var output Output
			_, err := output.Write([]byte(r.Out))
			must(t, err)
			if first, _ := output.Lines(); !slices.ContainsFunc(first, func(l string) bool { return strings.HasPrefix(l, aixListHead) }) {
				t.Errorf("%s: lsmksysb %v lacks %q:\n%s", path, r.Args, aixListHead, r.Out)
			}
		}
	}
	if read == 0 {
		t.Error("no capture has a listing")
	}
}
