package define

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQuestionNamesUnknownData(t *testing.T) {
	disk := filepath.Join(t.TempDir(), "disk")
	for _, start := range []string{"", "etc/passwd"} {
		if err := os.WriteFile(disk, append([]byte(start), make([]byte, 1<<20)...), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := describeContent(disk); strings.Contains(got, "unknown data") != (start != "") {
			t.Errorf("%q: %q", start, got)
		}
	}
}
