package cli

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestConsole(t *testing.T) {
	l := newLab(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, in := io.Pipe()
	done := make(chan int, 1)
	go func() {
		done <- Main(ctx, session.Env{Name: "clmgr", Stdout: in, Stderr: io.Discard, LogDir: t.TempDir(),
			Getenv: func(k string) string { return map[string]string{api.SocketEnv: l.socket}[k] }}, []string{"console"})
		_ = in.Close()
	}()
	lines := bufio.NewReader(out)
	line, err := lines.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(io.Discard, lines) }()
	_, url, _ := strings.Cut(strings.TrimSpace(line), "machine: ")
	browser := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := browser.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	if res.StatusCode != http.StatusOK || !strings.HasPrefix(url, "http://127.0.0.1:") {
		t.Errorf("%s: %s", url, res.Status)
	}
	cancel()
	if status := <-done; status != exit.OK {
		t.Errorf("after Ctrl-C the exit status is %d", status)
	}
	for args, want := range map[string]string{
		"PORT=x": "PORT=x is not a port", filepath.Join(t.TempDir(), "none.json"): "none.json",
	} {
		if r := l.run("console", args); r.status == exit.OK || !strings.Contains(r.errors, want) {
			t.Errorf("%s: %d %s", args, r.status, r.errors)
		}
	}
}
