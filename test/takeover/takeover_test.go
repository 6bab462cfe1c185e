package takeover

import (
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/loopback"
)

// The application writes its node's name into one file for all nodes, so that an overlap shows. It ends with the directory.
const (
	startScript = `(while echo "$LOCALNODENAME" >>served; do sleep 1; done) </dev/null >/dev/null 2>&1 &
echo $! >"$LOCALNODENAME.pid"
`
	stopScript = `[ ! -f "$LOCALNODENAME.pid" ] || kill "$(cat "$LOCALNODENAME.pid")"
rm -f "$LOCALNODENAME.pid"
`
)

func TestTakeover(t *testing.T) { takeOver(t) }

func takeOver(t *testing.T) {
	t.Helper()
	s := newSite(t)
	var all []*node
	file := "name: selftest\nsettings: {profile: careful}\nnetworks: [{name: net1, prefix: 24}]\nnodes:\n"
	for n := range uint8(nodes) {
		all = append(all, s.startNode(n+1))
		file += fmt.Sprintf("  - {name: %s, addresses: {net1: %s/24}}\n", all[n].name, loopback.Address(n+1))
	}
	s.endOnSignal(all)
	t.Cleanup(func() {
		for _, m := range all {
			if t.Failed() {
				m.tell()
			}
		}
	})
	first, second := all[0], all[1]
	s.form(all, s.write("cluster.yaml", file, 0o600))
	first.clmgr("add", "application_controller", "app", "STARTSCRIPT="+s.script("start", startScript), "STOPSCRIPT="+s.script("stop", stopScript))
	first.clmgr("add", "resource_group", "test", "NODES=node1,node2,node3", "APPLICATIONS=app")
	s.await("node1 serves", func() error { return s.servedBy("node1") })
	t.Logf("the group runs:\n%s", first.clmgr("-a", "NAME,STATE,CURRENT_NODE", "query", "resource_group", "test"))

	// Only the daemon is killed. The deadman must end the application, and the others must wait for that.
	killed := time.Now()
	s.must(first.daemon.Process.Kill())
	s.await("node2 has taken over", func() error { return s.servedBy("node1", "node2") })
	t.Logf("node2 serves %.1f s after the daemon of node1 was killed", time.Since(killed).Seconds())
	if !first.isReset() {
		t.Error("node2 serves, but node1 was not reset")
	}
	s.await("the cluster knows it", func() error {
		out, err := second.try("-a", "STATE,CURRENT_NODE", "query", "resource_group", "test")
		if err == nil && (!strings.Contains(out, `"ONLINE"`) || !strings.Contains(out, `"node2"`)) {
			err = fmt.Errorf("it says %q", out)
		}
		return err
	})
	second.clmgr("offline", "resource_group", "test")
	s.must(s.servedBy("node1", "node2"))
	t.Logf("the events:\n%s", second.clmgr("query", "event"))
}

// script returns a command for the text. The cluster runs no file below /tmp, but this directory is closed to other users.
func (s *site) script(name, text string) string {
	s.write(name, text, 0o600)
	return fmt.Sprintf(`/bin/sh -c 'cd "%s" && . ./%s'`, s.root, name)
}

func (s *site) form(all []*node, file string) {
	for _, m := range all {
		s.await("the daemon of "+m.name+" answers", func() error {
			_, err := os.Stat(m.dir + "/run/clstrmgrd.sock")
			return err
		})
	}
	var founded struct {
		Tokens []struct{ Node, Token string }
	}
	s.must(json.Unmarshal([]byte(all[0].clmgr("-o", "json", "add", "cluster", "FILE="+file)), &founded))
	for _, t := range founded.Tokens {
		all[slices.IndexFunc(all, func(m *node) bool { return m.name == t.Node })].clmgr("join", "cluster", "TOKEN="+t.Token)
	}
	all[0].clmgr("online", "cluster")
}

// servedBy checks that these nodes have served, one after the other, and never two at once.
func (s *site) servedBy(want ...string) error {
	text, err := os.ReadFile(s.root + "/served")
	if got := slices.Compact(strings.Fields(string(text))); err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("the application has run on %v", got)
	}
	return err
}

// endOnSignal leaves no process behind when the test is interrupted. They have process groups of their own.
func (s *site) endOnSignal(all []*node) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	s.t.Cleanup(func() { signal.Stop(signals) })
	go func() {
		select {
		case <-s.t.Context().Done():
		case <-signals:
			for _, m := range all {
				m.end()
			}
			_ = os.RemoveAll(s.root)
			os.Exit(1)
		}
	}()
}
