//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/discovery"
	"github.com/holdfast-ha/holdfast/test/fake/hmc"
)

// The test runs a typical cluster on Power servers. The HMC (a fake that listens on node3) switches nodes off,
// discovery finds the cluster through PowerHA's tools, and a node whose daemon is down still shows the definition to
// root.
func TestPowerSite(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/sbin/fence_lpar"); err != nil {
		t.Skipf("fence-agents is not installed: %v", err)
	}
	const address, port = "10.77.1.3", "2222" // node3's, on one of the lab's own networks
	w := begin(t, setup{profile: "careful", more: fmt.Sprintf(`fence_devices:
  - name: hmc1
    agent: /usr/sbin/fence_lpar
    nodes: [node1, node2]
    plugs: {node1: lpar1, node2: lpar2}
    timeout: 30s
    params: {ip: %q, ipport: %q, username: hscroot, password: abc123, managed: p10-1, ssh_options: "-o UserKnownHostsFile=/shared/known_hosts"}
`, address, port)})
	c := &hmc.Console{System: "p10-1", User: "hscroot", Password: "abc123"}
	nodes := map[string]string{"lpar1": "node1", "lpar2": "node2"}
	for partition := range nodes {
		c.Set(partition, hmc.Running)
	}
	c.Switch = func(partition string, on bool) error {
		if on {
			return w.PowerOn(w.ctx(), nodes[partition])
		}
		return w.PowerOff(w.ctx(), nodes[partition])
	}
	check(t, inNetworkOf(w.lookAt("node3").PID, func() error { return c.Listen(address + ":" + port) }))
	t.Cleanup(c.Close)
	check(t, c.KnownHosts(w.SharedPath("known_hosts"), address))
	w.ask()

	// PowerHA's names are links to clmgr.
	names := w.SharedPath("powerha")
	check(t, os.MkdirAll(names, 0o755))
	run := func(command string, args ...string) (string, error) {
		to := program("clmgr")
		if command == "clstat" {
			to = program(command)
		}
		if err := os.Symlink(to, filepath.Join(names, command)); err != nil && !errors.Is(err, os.ErrExist) {
			return "", err
		}
		r := w.run("node2", append([]string{"/shared/powerha/" + command}, args...)...)
		if r.Code != 0 {
			return "", fmt.Errorf("status %d: %s", r.Code, r.Stderr)
		}
		return r.Stdout, nil
	}
	for name, read := range map[string]func(discovery.Run) *discovery.Cluster{"ServiceNow": discovery.ServiceNow, "openITCOCKPIT": discovery.ITCockpit} {
		found := read(run)
		g := found.Group(group)
		if found.Name != w.view().Cluster.Name || found.ID == "" || len(found.Nodes) != 3 || len(found.Failed) > 0 || g == nil || g.On["node1"] != "ONLINE" ||
			g.Kind != "non-concurrent" || g.Fallback != "NFB" {
			t.Errorf("%s finds %+v", name, found)
		}
		for _, n := range found.Nodes {
			if n.State != "UP" && n.State != "NORMAL" {
				t.Errorf("%s: %+v", name, n)
			}
		}
	}

	since := w.lastEvent()
	check(t, w.Crash(w.ctx(), "node1"))
	w.answersFrom("node2")
	if e := w.happened(since, "node_dead", "node1"); !strings.Contains(e.Sentence, "proof fenced") || !strings.Contains(e.Sentence, "hmc1") {
		t.Errorf("the proof: %s\n%q", e.Sentence, c.Commands())
	}
	if c.State("lpar1") != hmc.NotActivated {
		t.Errorf("lpar1 is %s", c.State("lpar1"))
	}
	check(t, w.PowerOn(w.ctx(), "node1"))
	w.nodesAre(api.NodeNormal)

	w.halt("node1")
	for command, want := range map[string]string{"cltopinfo": "Resource Group " + group, "clshowres": "app_fs", "cllsif": service} {
		r := w.run("node1", command)
		if r.Code != 0 || !strings.Contains(r.Stderr, "does not run on this node") || !strings.Contains(r.Stderr, " ago (version ") ||
			command != "clshowres" && !strings.Contains(r.Stdout, want) || !strings.Contains(r.Stdout, "app") {
			t.Errorf("%s without a daemon: %+v", command, r)
		}
		if r := w.run("node1", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program(command)); r.Code == 0 || !strings.Contains(r.Stderr, "as root") {
			t.Errorf("%s by another user: %+v", command, r)
		}
	}
	w.resume("node1")
	w.nodesAre(api.NodeNormal)
	w.loserFirst()
}

// inNetworkOf runs f in the network namespace of a process. Listeners that f opens stay in that namespace.
func inNetworkOf(pid int, f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
		if err == nil {
			defer ns.Close()
			err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}
