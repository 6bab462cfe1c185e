//go:build linux

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// killDeadmen kills the deadman of a node, its scribe and the holder of its watchdog's descriptor at once, as killall -9 cldeadman does.
func (w *world) killDeadmen(node string) {
	w.t.Helper()
	pids := strings.Fields(w.must(node, "sh", "-c", `cd /proc && for p in [0-9]*; do [ "$(cat $p/comm 2>/dev/null)" = cldeadman ] && echo $p; done; true`))
	if len(pids) != 3 {
		w.t.Fatalf("on %s there are %d processes called cldeadman: %v", node, len(pids), pids)
	}
	// The scribe ends by itself when the deadman does, perhaps before its own signal.
	w.must(node, "sh", "-c", `for p; do kill -9 $p || [ ! -e /proc/$p ] || exit 1; done`, "sh", pids[0], pids[1], pids[2])
}

// A2: the deadman dies together with the process that holds its watchdog's descriptor. A serving node that is still
// connected loses nothing. A cut-off node whose application takes longer to stop than its lease lasts is reset before
// another node starts the group.
func TestA2DeadmanAndHolderKilled(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{profile: "default", stop: []string{"/bin/sh", "/shared/stop.sh"}, share: map[string]string{"stop.sh": "sleep 20\nexec /holdfast/bin/cllab app stop --data /app/data --listen " + target + "\n"}})
	w.ask()
	victim := w.online(group)
	pid, boots := w.appPID(victim), w.boots(victim)
	w.killDeadmen(victim)
	w.grantedAgain(victim)
	time.Sleep(7 * time.Second) // W has passed since the old deadman last petted the watchdog
	if now := w.appPID(victim); now != pid || w.boots(victim) != boots {
		t.Errorf("the death of both cost a restart: process %s, then %s; boots %d, then %d", pid, now, boots, w.boots(victim))
	}

	check(t, w.Cut(w.ctx(), victim, "", lab.Both))
	time.Sleep(5900 * time.Millisecond) // L_soft: the release has started, or is about to
	w.killDeadmen(victim)
	next := w.elsewhere(victim)
	w.answersFrom(next)
	w.reset(victim, boots)
	t.Logf("%s took over from %s, outage %.3f s", next, victim, w.lastOutage(victim).Seconds())
	check(t, w.Heal(w.ctx(), victim))
	w.whole()
	w.loserFirst()
}
