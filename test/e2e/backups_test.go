//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// share mounts one file system below /run on all nodes, like a network share.
func (w *world) share(name string, mib int) {
	w.t.Helper()
	device := strings.TrimSpace(w.must("node1", "sh", "-ec", fmt.Sprintf(`mkdir /run/%[1]s
truncate -s %[2]dM /shared/%[1]s.img
mkfs.ext4 -q -O ^has_journal /shared/%[1]s.img
mount -o loop /shared/%[1]s.img /run/%[1]s
findmnt -no SOURCE /run/%[1]s`, name, mib)))
	for _, n := range w.nodes[1:] {
		w.must(n, "sh", "-ec", fmt.Sprintf("mkdir /run/%[1]s; mount %[2]s /run/%[1]s", name, device))
	}
}

// backups returns a node's list of backups.
func (w *world) backups(node string) (list api.BackupList) {
	w.t.Helper()
	if _, err := w.status(node); err == nil {
		list, _ = w.clients[node].Backups(w.ctx()) // there is no answer during a leader change
	}
	return list
}

// startBackup starts a backup from a node, waits until all its parts are reading files, and returns a channel for its
// result.
func (w *world) startBackup(node, job string) <-chan lab.Result {
	w.t.Helper()
	since, result := time.Now().Add(-time.Second), make(chan lab.Result, 1)
	go func() {
		r, _ := w.Lab.Run(w.ctx(), node, "clmgr", "start", "backup", job)
		result <- r
	}()
	w.await("the backup "+job+" reads files", func() string {
		list := w.backups(node)
		for _, r := range list.Runs {
			if r.Job != job || r.Planned.Before(since) {
				continue
			}
			for _, p := range r.Parts {
				if p.State != "running" || p.Read == 0 {
					return fmt.Sprintf("%+v", p)
				}
			}
			return ""
		}
		return fmt.Sprintf("%+v", list)
	})
	return result
}

// Three nodes back up files into one store. When one of them goes down, the backup reports it, and another node
// restores its files.
func TestBackups(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	w := begin(t, setup{noWatch: true})
	w.share("vault", 64)
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", "mkdir /run/conf; echo this is $(hostname) >/run/conf/name; install -m 777 /dev/null /run/open.sh")
	}
	w.refused("node1", 2, []string{"the same file system as the daemon's state"}, "add", "store", "bad", "DIRECTORY=/var/lib/holdfast")
	w.refused("node1", 2, []string{"/run/open.sh"}, "add", "backup", "conf", "STORE=/run/vault", "BEFORE=/run/open.sh")
	w.refused("node1", 2, []string{"never runs"}, "add", "backup", "conf", "STORE=/run/vault", "AT=0 2 31 2 *")
	if out := w.clmgr("node1", "query", "store"); strings.TrimSpace(out) != "" {
		t.Errorf("a refusal left a store: %s", out)
	}
	w.clmgr("node1", "add", "backup", "conf", "STORE=/run/vault", "FILES=/run/conf", "RETRY=0")
	if out := w.clmgr("node2", "start", "backup", "conf"); strings.Count(out, "SUCCESS") != 3 {
		t.Errorf("the first backup: %s", out)
	}
	since := w.lastEvent()
	w.must("node3", "umount", "/run/vault") // the lab cannot stop a node whose loop device others are using
	check(t, w.Crash(w.ctx(), "node3"))
	w.happened(since, "node_dead", "node3")
	r := w.run("node1", "clmgr", "start", "backup", "conf")
	w.expect("a backup without node3", r, 1, "not done for 1 of 3: node3")
	if !strings.Contains(r.Stdout, "SUCCESS node1") || !strings.Contains(r.Stdout, "SUCCESS node2") || !strings.Contains(r.Stdout, "FAILED  node3  node3 is down") {
		t.Error(r.Stdout)
	}
	t.Log(w.clmgr("node2", "query", "backup"), w.clmgr("node2", "query", "image"))
	w.clmgr("node1", "restore", "image", "conf/node3/1", "FILES=/run/conf/name", "TO=/run/back")
	if text := w.must("node1", "cat", "/run/back/run/conf/name"); text != "this is node3\n" {
		t.Errorf("restored: %q", text)
	}
	w.clmgr("node1", "test", "image", "conf/node3/1", "TO=/run")
	if out := w.clmgr("node2", "query", "image", "conf"); strings.Count(out, "proven") != 1 {
		t.Errorf("after the test of an image: %s", out)
	}
	if out := w.clmgr("node1", "view", "image", "conf/node3/1", "FILES=/run/conf/*"); !strings.Contains(out, "/run/conf/name") {
		t.Errorf("in the image: %s", out)
	}
	w.clmgr("node2", "delete", "image", "conf/node1/1", "-f")
	w.refused("node2", 2, []string{"conf/node1/1"}, "modify", "image", "conf/node1/1", "KEEP=yes")
	w.refused("node1", 1, []string{"exist"}, "restore", "image", "conf/node3/1", "TO=/run/back")
}

// The group moves, the leader's daemon is killed, one store fills up and one hangs. Each time the backup reports its
// outcome, and neither the group nor a lease waits for it.
func TestBackupsAndFaults(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	w := begin(t, setup{noWatch: true}) // the watcher would mistake a share for a disk that two nodes hold
	w.share("vault", 128)
	w.share("small", 4)
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", "mkdir /run/conf; head -c 6M /dev/urandom >/run/conf/data")
	}
	w.clmgr("node1", "add", "store", "vault", "DIRECTORY=/run/vault")
	w.clmgr("node1", "add", "store", "small", "DIRECTORY=/run/small")
	w.clmgr("node1", "add", "backup", "app", "STORE=vault", "FILES=/app", "RESOURCE_GROUP="+group, "BANDWIDTH=1")
	w.clmgr("node1", "add", "backup", "conf", "STORE=vault", "FILES=/run/conf", "PARALLEL=3", "BANDWIDTH=3")
	w.clmgr("node1", "add", "backup", "full", "STORE=small", "FILES=/run/conf", "PARALLEL=3")

	home := w.online(group)
	w.must(home, "sh", "-ec", "head -c 4M /dev/urandom >/app/data/blob")
	w.ask()
	home = w.other(home)
	w.place(home) // a move without a backup, for comparison
	result := w.startBackup("node1", "app")
	w.place(w.other(home))
	w.expect("a backup whose group moves", <-result, 0, "SUCCESS "+group, "at try 2")
	planned := 0
	for _, o := range w.outages() {
		switch {
		case !interrupted(o): // a late answer
		case planned == 0:
			planned = o.Asked
		case o.Asked > planned+asksPerSecond:
			t.Errorf("%d requests got no answer; a move without a backup costs %d", o.Asked, planned)
		}
	}

	leader := w.leader()
	result = w.startBackup(w.other(leader), "conf")
	check(t, w.Kill(w.ctx(), leader, "agent"))
	r := <-result
	w.expect("a backup whose leader is killed", r, 0, "at try 2")
	if strings.Count(r.Stdout, "SUCCESS") != 3 || strings.Count(r.Stdout, "at try 2") != 1 {
		t.Error(r.Stdout)
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		r = w.run("node1", "clmgr", "start", "backup", "full")
	}()
	leases := w.leases(patience, done)
	w.expect("a store that is full", r, 1, "not done for 3 of 3", "the store is full")
	if leases.late > 0 {
		t.Errorf("leases during a backup at full speed: %s", leases)
	}
	if left := w.clmgr("node1", "query", "image", "full"); left != "" {
		t.Errorf("left in the full store: %s", left)
	}

	w.clmgr("node1", "modify", "backup", "conf", "TIMEOUT=4", "RETRY=0")
	result = w.startBackup("node1", "conf")
	w.must("node1", "fsfreeze", "--freeze", "/run/vault") // writers now hang in the kernel, as on a share whose server is gone
	r = <-result
	w.must("node1", "fsfreeze", "--unfreeze", "/run/vault")
	w.expect("a store that hangs", r, 1, "not done for 3 of 3", "took longer than 4s")

	w.await("all nodes say the same, and the truth", func() string {
		for _, n := range w.nodes {
			out := w.clmgr(n, "query", "backup")
			if strings.Count(out, "FAILED: it took longer") != 3 || strings.Count(out, "FAILED: the store is full") != 3 || strings.Count(out, "SUCCESS") != 1 {
				return out
			}
		}
		return ""
	})
}

// A database is paused for its backup, and its server starts from the restored files.
func TestDatabaseBackup(t *testing.T) {
	t.Parallel()
	bins, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(bins) == 0 || os.Geteuid() != 0 {
		t.Skip("needs root and postgresql")
	}
	w := begin(t, setup{nodes: 1, noGroup: true, noWatch: true})
	w.share("vault", 256)
	w.must("node1", "sh", "-ec", strings.ReplaceAll(`mkdir -m 755 /run/pg
chown postgres /run/pg
cd /
cat >/run/pause <<'END'
#!/bin/sh -e
cd /
su postgres -c "BIN/pg_ctl -D /run/pg/db -w -m fast stop"
END
cat >/run/resume <<'END'
#!/bin/sh -e
cd /
su postgres -c "BIN/pg_ctl -D /run/pg/db -w -l /run/pg/log -o '-k /run/pg -c listen_addresses=' start"
END
chmod 755 /run/pause /run/resume
su postgres -c 'BIN/initdb -D /run/pg/db -A trust --no-sync' >/dev/null
/run/resume >/dev/null
su postgres -c "BIN/psql -h /run/pg -qc 'create table t as select generate_series(1, 1000) n'"`, "BIN", bins[len(bins)-1]))
	sum := strings.ReplaceAll(`cd /; su postgres -c "BIN/psql -h /run/pg -qAtc 'select sum(n) from t'"`, "BIN", bins[len(bins)-1])
	w.clmgr("node1", "add", "backup", "db", "STORE=/run/vault", "FILES=/run/pg/db", "BEFORE=/run/pause", "AFTER=/run/resume")
	t.Log(w.clmgr("node1", "start", "backup", "db"))
	if got := w.must("node1", "sh", "-ec", sum); got != "500500\n" {
		t.Errorf("after the backup: %q", got)
	}
	w.must("node1", "sh", "-ec", "/run/pause >/dev/null; rm -r /run/pg/db")
	w.clmgr("node1", "restore", "image", "db/node1/1", "TO=/")
	w.must("node1", "sh", "-ec", "/run/resume >/dev/null")
	if got := w.must("node1", "sh", "-ec", sum); got != "500500\n" {
		t.Errorf("after the restore: %q", got)
	}
	w.must("node1", "/run/pause")
}
