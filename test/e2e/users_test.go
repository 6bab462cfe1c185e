//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// ownUsers gives a node its own user files. In a lab node, the files in /etc are links to the machine's.
const ownUsers = `set -e
for f in passwd group shadow gshadow subuid subgid; do
	if [ -e /etc/$f ]; then cat /etc/$f > /etc/own.$f; else : > /etc/own.$f; fi
	rm -f /etc/$f /etc/$f-
	chmod 644 /etc/own.$f
	mv /etc/own.$f /etc/$f
done
chmod 600 /etc/shadow /etc/gshadow
rm -f /etc/.pwd.lock /etc/default /var/log/lastlog /var/log/faillog
mkdir -p /etc/default
test ! -L /etc/passwd && test -f /etc/passwd && test ! -e /etc/passwd-`

// Users and groups are managed on three nodes with the system's own commands. They get the same id everywhere, missing
// ones are created as on the other nodes, and an absent node is reported. The password is stored only as a hash in the
// nodes' shadow files.
func TestUsersOnAllNodes(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("users can be made by root only")
	}
	if _, err := exec.LookPath("useradd"); err != nil {
		t.Skip("useradd is not installed")
	}
	t.Parallel()
	w := begin(t, setup{nodes: 3, noGroup: true, noAutoBoot: true})
	for _, n := range w.nodes {
		w.must(n, "sh", "-c", ownUsers)
	}
	w.must("node2", "groupadd", "-g", "4321", "taken") // the next id must be above this one, on all nodes
	w.expect("a group", w.run("node1", "clmgr", "add", "group", "dba"), 0, "node1        created   dba ID=4322", "node3        created   dba ID=4322")
	w.expect("a password that all can see", w.run("node1", "clmgr", "add", "user", "ora", "PASSWORD=secretword"), 4, "PASSWORD=ask")
	add := "printf 'secretword\n' | clmgr add user ora GROUPS=dba HOME=/run/ora SHELL=/bin/sh INFO='The; $(touch /run/x) DBA' PASSWORD_FILE=-"
	w.expect("a user", w.run("node1", "sh", "-c", add), 0, "node2        created   ora ID=4323")
	hash := w.must("node1", "sh", "-c", "grep ^ora: /etc/shadow | cut -d: -f2")
	w.must("node3", "userdel", "ora")
	w.expect("it is missing", w.run("node2", "clmgr", "query", "user", "ora"), 0, `ID="4323"`, `GROUPS="dba"`, `PASSWORD="set"`, `NODES="node1,node2"`, `MISSING="node3"`)
	w.expect("what is missing", w.run("node2", "clmgr", "add", "user", "ora"), 0, "node1        same", "node3        created   ora ID=4323")
	for _, n := range w.nodes {
		if got := w.must(n, "sh", "-c", "id ora; getent passwd ora; stat -c %U /run/ora; grep ^ora: /etc/shadow | cut -d: -f2"); got !=
			"uid=4323(ora) gid=4323(ora) groups=4323(ora),4322(dba)\nora:x:4323:4323:The; $(touch /run/x) DBA:/run/ora:/bin/sh\nora\n"+hash || !strings.HasPrefix(hash, "$6$") {
			t.Errorf("%s: %s", n, got)
		}
	}
	check(t, w.Crash(w.ctx(), "node3"))
	w.expect("a lock", w.run("node1", "clmgr", "modify", "user", "ora", "LOCKED=yes"), 1, "node2        changed   ora ID=4323 (LOCKED=yes, not no)", "node3: unreachable", "not done on 1 of 3 nodes: node3")
	w.expect("it is locked", w.run("node1", "clmgr", "-a", "LOCKED,UNKNOWN", "query", "user", "ora"), 0, `LOCKED="true"`, `UNKNOWN="node3"`)
	w.expect("no number without all", w.run("node1", "clmgr", "add", "user", "eve"), 1, "node node3 cannot be asked which numbers are free there")
	w.refused("node1", 3, []string{"in a script, use -f"}, "delete", "user", "ora")
	w.expect("its end", w.run("node1", "clmgr", "-f", "delete", "user", "ora", "NODES=node1,node2"), 0, "node1        deleted", "node2        deleted")
	for _, n := range []string{"node1", "node2"} {
		w.expect("the secret in a log", w.run(n, "grep", "-rE", `secretword|\$6\$`, "/var/log/holdfast", "/var/lib/holdfast"), 1)
	}
}
