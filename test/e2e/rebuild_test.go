//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A node has lost everything. Its rescue system, here without ReaR, finds the disk, is admitted by its code, and gets
// the image from a member. The node then joins by itself. The leader is killed at each step.
func TestRebuild(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("loop devices need root")
	}
	w := begin(t, setup{noWatch: true, noGroup: true})
	device := strings.TrimSpace(w.must("node1", "sh", "-ec", `mkdir /run/vault
truncate -s 64M /shared/vault.img
mkfs.ext4 -q /shared/vault.img
mount -o loop /shared/vault.img /run/vault
findmnt -no SOURCE /run/vault`))
	for _, n := range w.nodes {
		if n != "node1" {
			w.must(n, "sh", "-ec", "mkdir /run/vault; mount "+device+" /run/vault") // the same file system, like a share
		}
		w.must(n, "sh", "-ec", "mkdir /run/conf; echo this is $(hostname) >/run/conf/name; cd /run/conf; touch $(seq 1000)")
	}
	w.clmgr("node1", "add", "backup", "conf", "STORE=/run/vault", "FILES=/run/conf", "RETRY=0")
	w.clmgr("node1", "start", "backup", "conf")
	w.refused("node1", 1, []string{"node3 is up"}, "rebuild", "node", "node3", "CODE=0000-0000")
	since := w.lastEvent()
	w.must("node3", "umount", "/run/vault") // the lab cannot stop a node whose loop device others are using
	check(t, w.Crash(w.ctx(), "node3"))
	w.happened(since, "node_dead", "node3")
	w.refused("node1", 1, []string{"does not read whole nodes"}, "rebuild", "node", "node3", "IMAGE=conf/node3/1")
	// A lab node has no system disk of its own. So this image stands in for a whole-node image, and its job is changed
	// to match.
	w.clmgr("node1", "modify", "backup", "conf", "FILES=")
	w.refused("node1", 3, []string{"CODE= is missing", "conf/node3/1"}, "rebuild", "node", "node3", "IMAGE=conf/node3/1")

	root := w.rescueSystem("node3")
	out, err := os.Create(filepath.Join(t.TempDir(), "console"))
	check(t, err)
	defer out.Close()
	console := said{out}
	rescue := func(what string) error {
		argv := []string{filepath.Join(*binDir, "clstrmgrd"), "rescue", "--root", root, what}
		code, err := w.Exec(w.ctx(), lab.ClientNode, argv, lab.ExecOptions{Stdout: out, Stderr: out, Dir: root})
		if err == nil && code != 0 {
			err = fmt.Errorf("exit status %d", code)
		}
		return err
	}
	done := make(chan error, 1)
	go func() { done <- rescue("disk") }()
	var code string
	w.await("the console shows a code", func() string {
		if m := regexp.MustCompile(`clmgr rebuild node node3 (CODE=\S+)`).FindStringSubmatch(console.String()); m != nil {
			code = m[1]
			return ""
		}
		return "it shows: " + console.String()
	})
	if _, err := os.Stat(filepath.Join(root, "disk_mappings")); err == nil {
		t.Error("ReaR could begin before the code was typed")
	}
	w.replaceLeader()
	typed := make(chan lab.Result, 1)
	go func() {
		r, err := w.Lab.Run(w.ctx(), "node2", "clmgr", "rebuild", "node", "node3", code, "IMAGE=conf/node3/1")
		if err != nil {
			r.Stderr += err.Error()
		}
		typed <- r
	}()
	select {
	case err := <-done:
		if err != nil {
			t.Fatalf("%v\n%s", err, console)
		}
	case r := <-typed:
		t.Fatalf("exit status %d: %s%s\n%s", r.Code, r.Stdout, r.Stderr, console)
	}
	if text, err := os.ReadFile(filepath.Join(root, "disk_mappings")); err != nil || string(text) != "/dev/vda /dev/vdb\n" {
		t.Errorf("%q %v", text, err)
	}
	w.replaceLeader()
	if err := rescue("restore"); err != nil {
		t.Fatalf("%v\n%s", err, console)
	}
	if text, err := os.ReadFile(filepath.Join(root, "mnt/local/run/conf/name")); err != nil || string(text) != "this is node3\n" {
		t.Errorf("restored: %q %v", text, err)
	}
	w.replaceLeader()
	state := filepath.Dir(w.NodePath("node3", "lib", "raft"))
	check(t, os.RemoveAll(filepath.Join(state, "identity")))
	check(t, os.RemoveAll(filepath.Join(state, "raft")))
	token, err := os.ReadFile(filepath.Join(root, "mnt/local/var/lib/holdfast/join-token"))
	check(t, err)
	check(t, os.WriteFile(filepath.Join(state, "join-token"), token, 0o600))
	check(t, w.Boot(w.ctx(), "node3"))
	if r := <-typed; r.Code != 0 || !strings.Contains(r.Stdout, "member again") {
		t.Errorf("exit status %d: %s%s", r.Code, r.Stdout, r.Stderr)
	}
	w.whole()
	if _, err := os.Stat(filepath.Join(state, "join-token")); err == nil {
		w.await("the token is removed", func() string {
			if _, err := os.Stat(filepath.Join(state, "join-token")); err == nil {
				return "it is still there"
			}
			return ""
		})
	}
	if out := w.clmgr("node1", "query", "rebuild"); !strings.Contains(out, "JOINED") {
		t.Error(out)
	}
}

// replaceLeader kills the leader's daemon, and waits until node1 and node2 both know the next one.
func (w *world) replaceLeader() {
	w.t.Helper()
	before := w.view().Cluster
	check(w.t, w.Kill(w.ctx(), before.Leader, "agent"))
	w.await("a new leader", func() string {
		for _, n := range w.nodes[:2] {
			if st, err := w.status(n); err != nil || st.Cluster.Leader == "" || st.Cluster.Term <= before.Term {
				return n + " knows none"
			}
		}
		return ""
	})
}

// said holds the output of a running program.
type said struct{ *os.File }

func (s said) String() string {
	text, _ := os.ReadFile(s.Name())
	return string(text)
}

// rescueSystem returns the root of a node's rescue system. Its system disk was vda, a name that now belongs to a shared
// disk of the same size.
func (w *world) rescueSystem(node string) string {
	w.t.Helper()
	root := w.t.TempDir()
	id, err := identity.Load(w.NodePath("node1", "lib", "identity"))
	check(w.t, err)
	r := rebuild.Record{Version: 1, Node: node, Left: []string{"/var/lib/holdfast"},
		Cluster: rebuild.Cluster{Name: id.ClusterName, ID: id.ClusterUUID, CA: id.CAFingerprint().String(), Members: []string{w.address("node1"), w.address("node2")}},
		System:  []rebuild.Disk{{Name: "/dev/vda", Size: 8 << 20, Serial: "SYSTEM"}}, Others: []rebuild.Disk{{Name: "/dev/vdb", Size: 8 << 20, Serial: "SHARED"}}}
	record, err := json.Marshal(&r)
	check(w.t, err)
	for name, text := range map[string]string{"etc/rear/holdfast.json": string(record), "var/lib/rear/layout/disklayout.conf": "disk /dev/vda 8388608 msdos\n", "run/x": "", "dev/x": "",
		"sys/block/vda/serial": "SHARED", "sys/block/vdb/serial": "SYSTEM", "sys/block/vda/size": "16384", "sys/block/vdb/size": "16384", "sys/block/vda/device/x": "", "sys/block/vdb/device/x": ""} {
		check(w.t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		check(w.t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	check(w.t, os.Mkdir(root+"/sbin", 0o755))
	check(w.t, os.Symlink("/bin/true", root+"/sbin/blockdev")) // a loop device would stay read-only for its next user
	for _, disk := range []string{"vda", "vdb"} {
		loop := strings.TrimSpace(w.must(lab.ClientNode, "sh", "-ec", fmt.Sprintf(`cd %s; truncate -s 8M %s; l=$(losetup --find --show %s); mknod dev/%s b 7 ${l#/dev/loop}; echo $l`, root, disk, disk, disk)))
		w.t.Cleanup(func() { w.run(lab.ClientNode, "losetup", "--detach", loop) })
	}
	return root
}

// address returns the address on which a node's daemon listens for peers.
func (w *world) address(node string) string {
	return "10.77.1." + strings.TrimPrefix(node, "node") + ":6191"
}
