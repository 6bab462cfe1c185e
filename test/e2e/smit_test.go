//go:build linux

package e2e

import (
	"os/exec"
	"strings"
	"testing"
)

// smitKeys types on its own terminal. It sends each text once the screen shows the expected word. It waits for only one
// word, because spaces that are already on the screen are not redrawn.
const smitKeys = `mkfifo /run/keys
script -qefc 'clsmit add resource_group' /run/screen </run/keys >/dev/null & shell=$!
exec 3>/run/keys
shows() { n=0; until grep -aq "$1" /run/screen 2>/dev/null; do n=$((n+1)); [ $n -lt 300 ] || { cat -v /run/screen >&2; exit 9; }; sleep 0.1; done; }
shows 'Press Enter AFTER'
printf 'menu_rg\033[B\033[B\033[B\033[B\033[B\033[B\033[Bnode1\r' >&3
shows 'status:'
printf '\0330' >&3
wait $shell`

// A group that is added through the menus on a real terminal is an ordinary group. clRGinfo shows it, and the recorded
// script shows how it was added.
func TestMenusOnTerminal(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("script"); err != nil {
		t.Skip("script, which makes the terminal, is not installed")
	}
	w := begin(t, setup{nodes: 1, noGroup: true, noWatch: true})
	w.must("node1", "env", "TERM=xterm", "HOME=/run", "sh", "-c", smitKeys)
	if out := w.must("node1", "clRGinfo"); !strings.Contains(out, "menu_rg") {
		t.Errorf("clRGinfo:\n%s", out)
	}
	if out := w.must("node1", "cat", "/run/.holdfast/clsmit.script"); !strings.Contains(out, "\nclmgr add resource_group menu_rg NODES=node1\n") {
		t.Errorf("the script is\n%s", out)
	}
	w.expect("without a terminal", w.run("node1", "clsmit"), 2, "needs a terminal")
}
