package importer

import (
	"strings"
	"testing"
)

func TestHugeListOfElementsIsCounted(t *testing.T) {
	findings := make([]Finding, 45_000)
	findings[0].Text = "too many"
	if got := line(findings); !strings.HasSuffix(got, ", and 44000 more: too many") {
		t.Errorf("the line ends with %q", got[len(got)-50:])
	}
}
