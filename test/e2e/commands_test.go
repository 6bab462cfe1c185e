//go:build linux

package e2e

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// run runs a command on a node, and accepts any exit status.
func (w *world) run(node string, argv ...string) lab.Result {
	w.t.Helper()
	r, err := w.Lab.Run(w.ctx(), node, argv...)
	if err != nil && r.Code == lab.ExitLab {
		w.t.Fatalf("%s: %s: %v", node, strings.Join(argv, " "), err)
	}
	return r
}

// must runs a command that must succeed, and returns its output.
func (w *world) must(node string, argv ...string) string {
	w.t.Helper()
	r := w.run(node, argv...)
	if r.Code != 0 {
		w.t.Fatalf("%s: %s: exit status %d\n%s%s", node, strings.Join(argv, " "), r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout
}

func (w *world) clmgr(node string, args ...string) string {
	w.t.Helper()
	return w.must(node, append([]string{"clmgr", "--yes"}, args...)...) // the test means what it asks for
}

// refused runs clmgr and expects a refusal with the given exit status and all the given words in its message.
func (w *world) refused(node string, code int, words []string, args ...string) {
	w.t.Helper()
	r := w.run(node, append([]string{"clmgr"}, args...)...)
	w.expect("clmgr "+strings.Join(args, " "), r, code, words...)
}

func (w *world) expect(what string, r lab.Result, code int, words ...string) {
	w.t.Helper()
	if r.Code != code {
		w.t.Errorf("%s: exit status %d, want %d\n%s%s", what, r.Code, code, r.Stdout, r.Stderr)
		return
	}
	all := r.Stdout + r.Stderr
	for _, word := range words {
		if !strings.Contains(all, word) {
			w.t.Errorf("%s: the message lacks %q:\n%s", what, word, all)
		}
	}
	w.t.Logf("as expected: %s: exit status %d: %s", what, r.Code, firstLines(r.Stderr+r.Stdout, 3))
}

func firstLines(s string, n int) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[:min(n, len(lines))], "\n    ")
}
