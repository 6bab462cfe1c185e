//go:build linux

package e2e

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// postmaster returns the process id of a node's server, or "" if none runs.
func (w standbyLab) postmaster(node string) string {
	return strings.TrimSpace(w.must(node, "sh", "-c", `p=$(head -1 `+standbyData+`/postmaster.pid) && kill -0 $p && echo $p; true`))
}

// Real PostgreSQL goes through an operator's ordinary days while a client writes. Nothing is restarted without need, no
// copy is made anew, and no confirmed row is lost.
func TestStandbyMaintenance(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{})
	w.sql("create table rows (n bigint primary key)")
	c := w.write(strings.ReplaceAll(writer, "BIN", w.bin))
	since := w.lastEvent()
	servers := func() [2]string { return [2]string{w.postmaster("node1"), w.postmaster("node2")} }
	step := func(what string, restarts bool, do func()) {
		t.Helper()
		from, before := c.await(t, 3), servers()
		do()
		w.whole()
		c.await(t, 3)
		w.current(2)
		if now := servers(); !restarts && now != before {
			t.Errorf("%s: the servers were %v, and are %v", what, before, now)
		}
		t.Logf("%s: writes paused for %v", what, c.longestSince(from))
	}

	step("both daemons are killed", false, func() { w.killDaemons(w.serving()...) })
	step("suspend and resume", false, func() {
		w.clmgr("node1", "suspend", "resource_group", group)
		w.clmgr("node1", "resume", "resource_group", group)
	})
	step("cluster services stop unmanaged", false, func() {
		w.clmgr("node1", "offline", "cluster", "MANAGE=unmanage")
		c.await(t, 3)
		w.clmgr("node1", "online", "cluster")
	})
	step("a parameter changes", true, func() {
		w.clmgr("node1", "-f", "modify", "application_controller", "db", "PARAMS=pgdata:"+standbyData+" stop_escalate:25")
	})
	step("the whole cluster stops and starts", true, func() {
		w.clmgr("node1", "offline", "cluster")
		if now, current := servers(), w.view().Group(group).Copies.Where(api.CopyCurrent); now != [2]string{} || len(current) != 2 {
			t.Errorf("after the stop: servers %v, current copies %v", now, current)
		}
		w.clmgr("node2", "online", "node", "node2")
		w.onlineOn(group, "node2")
		w.clmgr("node2", "online", "node", "node1")
	})
	if e := w.find(since, "copy_overwrite", ""); e != nil {
		t.Errorf("a copy was made anew: %s", e.Sentence)
	}
	step("the standby is promoted by hand", true, func() {
		stray, began := w.postmaster("node1"), time.Now()
		w.must("node1", "runuser", "-u", "postgres", "--", w.bin+"/pg_ctl", "-D", standbyData, "promote", "--no-wait") // the cluster may stop it first
		w.await("the second primary is stopped", func() string {
			if w.postmaster("node1") == stray {
				return "it still runs"
			}
			return ""
		})
		t.Logf("the second primary was stopped after %v", time.Since(began))
	})

	acknowledged, _ := c.stop()
	there := strings.Fields(w.sql("select n from rows"))
	for _, a := range acknowledged {
		if !slices.Contains(there, strconv.Itoa(a.n)) {
			t.Errorf("row %d was confirmed and is missing", a.n)
		}
	}
	w.clmgr("node1", "offline", "resource_group", group)
	w.clmgr("node1", "-f", "delete", "resource_group", group)
	w.await("the standbys of the deleted group are stopped", func() string {
		if now := servers(); now != [2]string{} {
			return "servers run: " + strings.Join(now[:], " ")
		}
		return ""
	})
}
