package deploy

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// clmgrThatCatchesUp is a fake clmgr. It shows its node as UNKNOWN three times, and then in the state $FINAL.
const clmgrThatCatchesUp = `
case "$*" in
*LOCAL_NODE*) echo node1 ;;
*) if [ "$(grep -c ' STATE ' "$CALLS")" -le 3 ]; then echo UNKNOWN; else echo "$FINAL"; fi ;;
esac`

// A node that loses its daemon while cluster services run is reset. The service managers and clmgr are fakes.
func TestRemovalWaitsUntilNodeKnowsItsState(t *testing.T) {
	for _, c := range []struct{ state, refusal string }{
		{"OFFLINE", ""},
		{"NORMAL", "clmgr offline node node1"},
		{"UNKNOWN", "nothing was removed"},
	} {
		for script, stop := range map[string]string{"package/preremove": "systemctl disable", "aix/install.sh": "stopsrc"} {
			t.Run(c.state+" "+script, func(t *testing.T) {
				out, ran, err := removeFromBootedNode(t, script, c.state)
				allowed := c.refusal == ""
				if (err == nil) != allowed || strings.Contains(ran, stop) != allowed || !strings.Contains(out, c.refusal) {
					t.Errorf("%v: %s\nIt ran:\n%s", err, out, ran)
				}
			})
		}
	}
}

// removeFromBootedNode runs a removal script, and returns its output and the commands that it ran.
func removeFromBootedNode(t *testing.T, script, finalState string) (out, ran string, err error) {
	t.Helper()
	bin, calls := fakeBin(t, map[string]string{"clmgr": clmgrThatCatchesUp, "sleep": "", "systemctl": "", "pkill": "",
		"rmssys": "", "lsitab": "exit 1", "odmget": "", "stopsrc": `: >"$HOLDFAST_ROOT/down"`,
		"lssrc": `if [ "$1" = -S ]; then echo clstrmgrES::/sbin/clstrmgrd:; elif [ ! -e "$HOLDFAST_ROOT/down" ]; then echo active; fi`})
	root := t.TempDir()
	write(t, filepath.Join(root, "opt/holdfast/bin/clmgr"), read(t, filepath.Join(bin, "clmgr")), 0o755)
	c := exec.Command("bash", "-c", strings.ReplaceAll(read(t, script), "/run/systemd/system", root), script, "remove")
	c.Env = []string{"PATH=" + bin + ":/usr/bin:/bin", "HOLDFAST_ROOT=" + root, "CALLS=" + calls, "FINAL=" + finalState}
	output, err := c.CombinedOutput()
	return string(output), read(t, calls), err
}
