package cli

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// AIX usually has a rule in TZ, which Go by itself takes for UTC.
func TestClmgrFollowsATimeZoneInPOSIXForm(t *testing.T) {
	l := newLab(t)
	l.backend.AddEvent(api.Event{Kind: "node_up", Node: "node1", Time: time.Date(2026, 1, 15, 6, 3, 0, 0, time.UTC)})
	c := exec.CommandContext(t.Context(), buildClmgr(t), "query", "events")
	c.Env = []string{api.SocketEnv + "=" + l.socket, "TZ=NFT-1DFT,M3.5.0,M10.5.0"}
	if out, err := c.CombinedOutput(); err != nil || !strings.Contains(string(out), "2026-01-15 07:03:00") {
		t.Errorf("%v: %s", err, out)
	}
}
