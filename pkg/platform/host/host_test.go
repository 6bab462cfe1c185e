package host

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// playAIX makes the test process emulate AIX, with scripts as commands. Tests in this package do not run in parallel.
func playAIX(t *testing.T, commands map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, script := range commands {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	Use(AIX, dir)
	t.Cleanup(func() { Use("", "") })
	return dir
}

func TestNodeFileSelectsSystem(t *testing.T) {
	own := Here().Name()
	playAIX(t, nil)
	if !OnAIX() {
		t.Error("it does not play AIX")
	}
	Use("", "")
	if got := Here().Name(); got != own {
		t.Errorf("it is on %s", got)
	}
}

// On AIX, `who -b` prints the month, day and minute in the caller's time zone. A different time zone must not look like
// a different boot.
func TestAIXBootIDIgnoresTimeZone(t *testing.T) {
	playAIX(t, map[string]string{"who": `[ "$1" = -b ] && [ "$TZ" = UTC0 ] && [ "$LC_ALL" = C ] && echo "   .        system boot Nov 14 09:01"`})
	if b, err := Here().Boot(t.Context()); err != nil || b != (Boot{Mark: "Nov 14 09:01"}) {
		t.Errorf("%+v, %v", b, err)
	}
	playAIX(t, map[string]string{"who": "true"}) // utmp was emptied
	if b, err := Here().Boot(t.Context()); err == nil || !strings.Contains(err.Error(), "boot_id_file") {
		t.Errorf("%+v, %v", b, err)
	}
}

// These lines are formatted as on AIX 7.3: zombies have no name, and a script appears under the name of its shell.
const psLines = `       1     root A 197-03:22:24 init            /etc/init
 5898584   oracle A    01:02:03 ora_pmon_DB     ora_pmon_DB
  700000   daemon Z       00:01
  700001   daemon Z       00:01 <defunct>
 5243318     root A       00:59 ksh             /bin/ksh /opt/agent/agent.sh
`

func TestAIXProcessList(t *testing.T) {
	// As POSIX specifies, everything after the first = of an option is the heading of a single column.
	playAIX(t, map[string]string{"ps": `for a; do case $a in *=*[a-z]*) echo "one column"; exit 0;; esac; done
cat <<'END'
` + psLines + `END`})
	list, err := Processes(t.Context(), 0)
	if err != nil || len(list) != 5 {
		t.Fatalf("%d processes, %v", len(list), err)
	}
	if p := list[0]; p.PID != 1 || p.User != "root" || p.Elapsed != (197*24+3)*time.Hour+22*time.Minute+24*time.Second || p.Command != "init" ||
		!slices.Equal(p.Args, []string{"/etc/init"}) || p.Zombie {
		t.Errorf("%+v", p)
	}
	if !list[2].Zombie || !list[3].Zombie || list[4].Args[1] != "/opt/agent/agent.sh" {
		t.Errorf("%+v", list)
	}
	playAIX(t, map[string]string{"ps": "echo no such process >&2; exit 1"})
	if list, err := Processes(t.Context(), 1<<30); err != nil || len(list) != 0 { // no system has such a PID
		t.Errorf("a process that does not exist: %v, %v", list, err)
	}
	if _, err := Processes(t.Context(), 0); err == nil {
		t.Error("a table that cannot be read is an empty one")
	}
}

// Without kernel support the wait polls ps, but not fifty times a second for the whole run of a start script.
func TestWaitForChildBacksOffPolling(t *testing.T) {
	dir := playAIX(t, nil)
	count := filepath.Join(dir, "count")
	script := `#!/bin/sh
echo >>` + count + `
[ $(wc -l <` + count + `) -gt 30 ] && echo "77 root Z 00:10" || echo "77 root A 00:10 sh sh"
`
	if err := os.WriteFile(filepath.Join(dir, "ps"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	var waited time.Duration
	awaitExitByPS(context.Background(), os.Getpid(), func(d time.Duration) { waited += d })
	if waited < 10*time.Second {
		t.Errorf("30 looks took %v", waited)
	}
}
