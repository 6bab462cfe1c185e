package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// journalOf turns lines of the form "PID PRIORITY MESSAGE" into what journalctl prints, with systemd's lines around them.
func journalOf(lines ...string) string {
	var out strings.Builder
	for _, line := range slices.Concat([]string{"1 6 Starting a.service..."}, lines, []string{"1 5 a.service: Control process exited, code=exited",
		"1 4 a.service: Failed with result 'exit-code'.", "1 3 Failed to start a.service."}) {
		f := strings.SplitN(line, " ", 3)
		fmt.Fprintf(&out, "{\"_PID\":%q,\"PRIORITY\":%q,\"MESSAGE\":%q}\n", f[0], f[1], f[2])
	}
	return out.String()
}

func TestJournalIsQuotedByPriority(t *testing.T) {
	for name, c := range map[string]struct {
		lines []string
		want  string
	}{
		"errors between a banner and the end": {[]string{"7 5 ERROR is a word of this banner", "7 3 open: update.key: permission denied",
			"7 2 loading configuration: permission denied", "7 2 exiting", "7 6 bye"}, "open: update.key: permission denied; loading configuration: permission denied"},
		"output without priorities": {[]string{"7 6 one", "7 6 the reason", "7 6 shut down", "8 6 could not start", "8 6 Examine the log.",
			"1 4 a.service: Can't open PID file"}, "the reason; shut down; could not start; Examine the log."},
		"only systemd knows":     {[]string{"1 4 a.service: Failed to load environment files"}, "a.service: Failed to load environment files"},
		"nobody gives any cause": {},
	} {
		if got := strings.TrimPrefix(causeIn(journalOf(c.lines...)), "; its journal says: "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := causeIn(`{"MESSAGE":[1,2],"_PID":"7"}` + "\nno JSON"); got != "" {
		t.Errorf("what cannot be read gives %q", got)
	}
}
