package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A node whose daemon stays down loses its lease and is halted. SRC and the daemon are fakes.
func TestRestartOnAIX(t *testing.T) {
	for _, c := range []struct {
		name, check, start, want string
		stopped, fails           bool
	}{
		{"a bad node file", "echo node.yaml: unknown key; exit 2", "", "the old one still runs: node.yaml: unknown key", false, true},
		{"a finding that does not keep the daemon down", "exit 1", `rm "$HOLDFAST_ROOT/down"`, "the new daemon runs", true, false},
		{"a daemon that ends at once", "", "", "the new daemon has ended", true, true},
		{"a daemon that ends and is respawned", "", `rm "$HOLDFAST_ROOT/down"; : >"$HOLDFAST_ROOT/respawning"`, "the new daemon has ended", true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			bin, calls := fakeBin(t, map[string]string{"clstrmgrd": c.check, "startsrc": c.start, "stopsrc": `: >"$HOLDFAST_ROOT/down"`, "sleep": "",
				"lssrc": `if [ "$1" = -S ]; then echo clstrmgrES::/sbin/clstrmgrd:; elif [ ! -e "$HOLDFAST_ROOT/down" ]; then echo active; fi
[ ! -e "$HOLDFAST_ROOT/respawning" ] || echo $$`})
			l := &lpar{t: t, shell: ksh(t), bin: bin, root: t.TempDir()}
			out := l.run(c.fails, "aix/install.sh", "restart", bin)
			ran := read(t, calls)
			if !strings.Contains(out, c.want) || strings.Contains(ran, "stopsrc") != c.stopped ||
				!strings.Contains(ran, "clstrmgrd --config "+l.root+"/etc/holdfast/node.yaml --check") {
				t.Errorf("%s\nIt ran:\n%s", out, ran)
			}
		})
	}
}

// installedLPAR returns a node with the archive installed, and the path of its install.sh.
func installedLPAR(t *testing.T) (l *lpar, script string) {
	t.Helper()
	l = newLPAR(t, ksh(t))
	l.pack("1.0")
	l.run(false, filepath.Join(l.unpack("holdfast"), "install.sh"), "install")
	return l, filepath.Join(l.root, "opt/holdfast/install.sh")
}

// Removal is refused while a group runs under break-glass, because the programs are needed to stop it.
func TestAIXRemovalIsRefusedDuringBreakGlass(t *testing.T) {
	t.Parallel()
	l, script := installedLPAR(t)
	mark := filepath.Join(l.root, "var/lib/holdfast/break-glass/app_rg.json")
	write(t, mark, "{}", 0o600)
	before := state(t, l.cfg) + l.files()
	if out := l.run(true, script, "remove"); !strings.Contains(out, "clmgr stop resource_group app_rg --break-glass") || state(t, l.cfg)+l.files() != before {
		t.Errorf("%s\nThere are %s", out, l.files())
	}
	if err := os.Remove(mark); err != nil {
		t.Fatal(err)
	}
	l.run(false, script, "remove")
}

// A file size limit simulates a full disk: a file can be truncated, but not rewritten.
func TestFullDiskLeavesShutdownScriptIntact(t *testing.T) {
	t.Parallel()
	l, script := installedLPAR(t)
	rc := filepath.Join(l.root, "etc/rc.shutdown")
	whole := read(t, rc) + strings.Repeat("echo a command of the administrator\n", 2500)
	write(t, rc, whole, 0o744)
	before := l.files()
	for _, action := range []string{"install", "remove"} {
		c := exec.Command("sh", "-c", `trap '' XFSZ; ulimit -f 64; exec "$@"`, "sh", l.shell, script, action)
		c.Env = []string{"PATH=" + l.bin + ":/usr/bin:/bin", "HOLDFAST_ROOT=" + l.root}
		out, err := c.CombinedOutput()
		if now := read(t, rc); err == nil || !strings.Contains(string(out), "rc.shutdown was not changed") || now != whole || l.files() != before {
			t.Fatalf("%s: %v: %s\n%d of %d bytes are left, and the files %s", action, err, out, len(now), len(whole), l.files())
		}
	}
}
