//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// Administrators on all nodes change the same thing at once. Each is told either that the change is done or what
// someone else has changed, and each completed change creates one version. Then the leader's daemon is killed during a
// sync, and the command reports the true outcome.
func TestConcurrentAdministrators(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{})
	w.online(group)
	version := w.seen().Cluster.DefinitionVersion
	type end struct {
		lab.Result
		value string
		err   error
	}
	ends := make(chan end, len(w.nodes))
	for i, n := range w.nodes {
		go func() {
			value := fmt.Sprint(11 + i)
			r, err := w.Lab.Run(w.ctx(), n, "clmgr", "modify", "resource_group", group, "PRIORITY="+value)
			ends <- end{r, value, err}
		}()
	}
	done := map[string]bool{}
	for range w.nodes {
		switch e := <-ends; {
		case e.Code == 0:
			done[e.value] = true
		case e.Code == 1 && strings.Contains(e.Stderr, "someone else has just changed the same") && strings.Contains(e.Stderr, group+" PRIORITY: "):
			t.Logf("the one with %s is told: %s", e.value, firstLines(e.Stderr, 2))
		default:
			t.Errorf("PRIORITY=%s: %v, exit status %d: %s%s", e.value, e.err, e.Code, e.Stdout, e.Stderr)
		}
	}
	priority := func(n string) string {
		out := strings.TrimSpace(w.clmgr(n, "--confirmed", "-a", "PRIORITY", "query", "resource_group", group))
		return strings.Trim(strings.TrimPrefix(out, "PRIORITY="), `"`)
	}
	for _, n := range w.nodes { // a confirmed read is immediately the same everywhere
		if got := priority(n); !done[got] || got != priority(w.nodes[0]) {
			t.Errorf("%s says %s, done was said for %v", n, got, done)
		}
	}
	if v := w.seen().Cluster.DefinitionVersion; v != version+uint64(len(done)) {
		t.Errorf("version %d was %d; done was said for %v", v, version, done)
	}

	version += uint64(len(done))
	w.clmgr("node1", "--stage", "modify", "resource_group", group, "PRIORITY=77")
	leader := w.leader()
	from := w.other(leader)
	synced := make(chan end, 1)
	go func() {
		r, err := w.Lab.Run(w.ctx(), from, "clmgr", "sync", "cluster", "VERIFY=no")
		synced <- end{r, "", err}
	}()
	check(t, w.Kill(w.ctx(), leader, "agent"))
	e := <-synced
	w.await("the cluster says what is active", func() string {
		if r := w.run(from, "clmgr", "--confirmed", "query", "cluster"); r.Code != 0 {
			return r.Stderr
		}
		return ""
	})
	got, st := priority(from), w.seen()
	t.Logf("the sync ends with %d: %s; PRIORITY is %s", e.Code, firstLines(e.Stderr+e.Stdout, 2), got)
	switch all := e.Stdout + e.Stderr; {
	case got == "77" && st.Cluster.DefinitionVersion == version+1 && !st.Cluster.Unsynced:
		if e.Code != 0 && !strings.Contains(all, "does not know whether this was done") {
			t.Errorf("it was done, and the command says (%d): %s", e.Code, all)
		}
	case got != "77" && st.Cluster.DefinitionVersion == version && st.Cluster.Unsynced:
		if e.Code == 0 {
			t.Errorf("it was not done, and the command says (%d): %s", e.Code, all)
		}
	default:
		t.Errorf("half of it is done: PRIORITY %s, %+v", got, st.Cluster)
	}
}
