package conditions

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestRealScriptSaysWhyItFails(t *testing.T) {
	dir := executortest.ScriptDir(t)
	ch := Checker{Node: "n1", Runner: executortest.Runner(t, "none")}
	withMode := func(name string, mode os.FileMode) string {
		path := executortest.Script(t, dir, name, "exit 0")
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, c := range []struct {
		path, want string
		limit      time.Duration
	}{
		{executortest.Script(t, dir, "good", `test "$1 $HOLDFAST_NODE $HOLDFAST_CONDITION" = "a b n1 ok"`), "", time.Minute},
		{executortest.Script(t, dir, "bad", "echo first; echo no login with password=hunter2; exit 3"), `exit status 3: "no login with`, time.Minute},
		{executortest.Script(t, dir, "hung", "sleep 1000 & wait"), "timed out after 200ms", 200 * time.Millisecond},
		{executortest.Script(t, dir, "mistyped", "no-such-command"), "exit status 127", time.Minute},
		{dir + "/missing", "does not exist", time.Minute},
		{withMode("plain", 0o644), "is not executable", time.Minute},
		{withMode("open", 0o777), "can be written by everybody", time.Minute},
	} {
		r := ch.check(t.Context(), &cluster.Condition{Name: "ok", Script: c.path, Args: []string{"a b"}, Interval: c.limit},
			endpoint.Place{}, time.Now(), true)
		if r.passed() != (c.want == "") || !strings.Contains(r.why, c.want) || strings.Contains(r.why, "hunter2") {
			t.Errorf("%s: the cause is %q, want %q", c.path, r.why, c.want)
		}
		if ran := slices.Contains([]string{"good", "bad", "hung"}, filepath.Base(c.path)); r.broken == ran {
			t.Errorf("%s: broken is %t", c.path, r.broken)
		}
	}
}
