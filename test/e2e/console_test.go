//go:build linux

package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

// console runs clmgr console with the socket of a node, and returns the address that it prints.
func (w *world) console(node string) string {
	w.t.Helper()
	cmd := exec.Command(filepath.Join(*binDir, "clmgr"), "console")
	cmd.Env = append(os.Environ(), api.SocketEnv+"="+w.NodePath(node, "run", "clstrmgrd.sock"))
	out, err := cmd.StdoutPipe()
	check(w.t, err)
	check(w.t, cmd.Start())
	w.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGINT)
		if err := cmd.Wait(); err != nil {
			w.t.Errorf("clmgr console: %v", err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	check(w.t, err)
	return line[strings.Index(line, "http://") : len(line)-1]
}

// In a real browser, a double click causes only one move, and a crash appears on the page within a second.
func TestConsoleInBrowser(t *testing.T) {
	t.Parallel()
	page := chromium.Open(t, "")
	w := begin(t, setup{fence: true})
	from := w.online(group)
	to := w.other(from)
	watching := w.other(from, to)
	page.Size(360, 640)
	page.Load(w.console(watching))
	page.Until("document.querySelector('#groups a')")
	home := page.Eval("location.href")
	page.Load(home + "do?op=move&n=" + group + "&to=" + to)
	page.Ready("form button")
	if text := page.Eval("document.body.innerText"); !strings.Contains(text, "stop "+group+" on "+from) || !strings.Contains(text, "start "+group+" on "+to) {
		t.Errorf("the preview says:\n%s", text)
	}
	page.DoubleClick("form button")
	page.Until("document.querySelector('h1')?.innerText === 'Done'")
	w.onlineOn(group, to)
	_, err := w.status(watching)
	check(t, err)
	c := w.clients[watching]
	audit, err := c.Audit(w.ctx(), 0)
	check(t, err)
	moves := 0
	for _, r := range audit.Records {
		if strings.Contains(r.What, "move") {
			moves++
		}
	}
	if moves != 1 {
		t.Errorf("two clicks left %d records of a move", moves)
	}

	page.Load(home)
	page.Until("document.querySelector('#nodes')")
	noticed := make(chan time.Time, 1)
	ctx := w.ctx()
	go func() {
		_, _ = c.WaitFor(ctx, func(st *api.Status) (bool, error) { return st.Node(to).State != api.NodeNormal, nil }, nil)
		noticed <- time.Now()
	}()
	check(t, w.Crash(w.ctx(), to))
	page.Until("[...document.querySelectorAll('#nodes li')].some(e => e.innerText.includes('" + to + "') && !/ up/.test(e.innerText))")
	shown := time.Now()
	// Not judged: a browser on a busy machine takes seconds. TestCrashAppearsImmediately in pkg/tools/webconsole shows that nothing waits.
	t.Logf("the crash was on the page %v after the cluster noticed it", shown.Sub(<-noticed))
	w.elsewhere(to)
	page.Well()
}
