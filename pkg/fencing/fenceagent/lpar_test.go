package fenceagent_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/test/fake/hmc"
)

// console starts a fake HMC with the running partitions lpar1 and lpar2, and returns a device that reaches it through
// the agent.
func console(t *testing.T, agent string) (*hmc.Console, *fenceagent.Fencer, *cluster.FenceDevice, *bytes.Buffer) {
	t.Helper()
	dir := t.TempDir()
	identity := filepath.Join(dir, "id")
	c := &hmc.Console{System: "p10-1", User: "hscroot", Password: "s3cr3t word", Delay: 200 * time.Millisecond}
	c.Set("lpar1", hmc.Running)
	c.Set("lpar2", hmc.Running)
	if err := c.NewKey(identity); err != nil {
		t.Fatal(err)
	}
	if err := c.Listen("127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	known := filepath.Join(dir, "known_hosts")
	if err := c.KnownHosts(known, "127.0.0.1"); err != nil {
		t.Fatal(err)
	}
	log := &bytes.Buffer{}
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "node2", Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Close)
	d := &cluster.FenceDevice{Name: "hmc1", Agent: agent, Nodes: []string{"node1", "node2"}, Plugs: map[string]string{"node1": "lpar1", "node2": "lpar2"}, Timeout: time.Minute,
		Params: map[string]string{"ip": "127.0.0.1", "ipport": c.Port(), "username": "hscroot", "managed": "p10-1", "ssh_options": "-o UserKnownHostsFile=" + known}}
	if strings.HasSuffix(agent, "fence_hmc") {
		d.Params["identity_file"] = identity
	} else {
		d.Params["password"] = "s3cr3t word"
	}
	return c, fenceagent.New(run), d, log
}

// agents returns the HMC agents: the one from the fence-agents project, and our own, which also runs under the Korn
// shell because that is /bin/sh on AIX.
func agents(t *testing.T) map[string]string {
	t.Helper()
	const theirs = "/usr/sbin/fence_lpar"
	if _, err := os.Stat(theirs); err != nil {
		t.Skipf("fence-agents is not installed: %v", err)
	}
	text, err := os.ReadFile("../../../deploy/fence/fence_hmc")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{"fence_lpar": theirs}
	for _, shell := range []string{"sh", "mksh", "ksh93"} {
		path, err := exec.LookPath(shell)
		if err != nil {
			continue
		}
		ours := filepath.Join(executortest.ScriptDir(t), "fence_hmc")
		if err := os.WriteFile(ours, bytes.Replace(text, []byte("#!/bin/sh"), []byte("#!"+path), 1), 0o700); err != nil {
			t.Fatal(err)
		}
		out["fence_hmc in "+shell] = ours
	}
	return out
}

// Both agents switch a partition off and on through a console, and their answer counts as a proof.
func TestPartitionIsSwitchedOff(t *testing.T) {
	t.Parallel()
	for name, agent := range agents(t) {
		c, f, d, log := console(t, agent)
		if got := faultsOf(t, f, *d); got != "" {
			t.Errorf("%s: %s", name, got)
		}
		if p, err := f.Check(t.Context(), d, "node1"); p != fenceagent.On || err != nil {
			t.Fatalf("%s: %s, %v\n%s\n%q", name, p, err, log, c.Commands())
		}
		proof, err := f.Off(t.Context(), d, "node1", nil)
		if err != nil || !strings.Contains(proof, "switched off node node1") {
			t.Fatalf("%s: %q, %v\n%q", name, proof, err, c.Commands())
		}
		if c.State("lpar1") != hmc.NotActivated || c.State("lpar2") != hmc.Running {
			t.Errorf("%s: lpar1 %s, lpar2 %s", name, c.State("lpar1"), c.State("lpar2"))
		}
		if err := f.On(t.Context(), d, "node1"); err != nil || c.State("lpar1") != hmc.Running {
			t.Errorf("%s: %v, %s\n%q", name, err, c.State("lpar1"), c.Commands())
		}
		if strings.Contains(log.String(), "s3cr3t") {
			t.Errorf("%s: the password is in the log", name)
		}
	}
}

// A partition in these states is or may be running, although fence_lpar treats it as off.
func TestPossiblyRunningPartitionIsNotOff(t *testing.T) {
	t.Parallel()
	for name, agent := range agents(t) {
		for _, state := range []string{hmc.MigratingRunning, hmc.NotAvailable} {
			c, f, d, _ := console(t, agent)
			c.Set("lpar1", state)
			if proof, err := f.Off(t.Context(), d, "node1", nil); proof != "" || !errors.Is(err, fenceagent.ErrUnknown) {
				t.Errorf("%s takes a partition in the state %q for off: %q, %v", name, state, proof, err)
			}
		}
	}
}

// An AIX node that loses its lease halts itself. fence_hmc can prove that, but fence_lpar cannot.
func TestHaltedPartitionIsOff(t *testing.T) {
	t.Parallel()
	for name, agent := range agents(t) {
		c, f, d, _ := console(t, agent)
		c.Set("lpar1", hmc.NotActivated)
		proof, err := f.Off(t.Context(), d, "node1", nil)
		if (err == nil) != (name != "fence_lpar") || err != nil && !strings.Contains(err.Error(), "confirm node_down node1") {
			t.Errorf("%s: %q, %v", name, proof, err)
		}
	}
}

// fence_hmc refuses a console whose key is not in known_hosts. (fence_lpar accepts any key on first contact.)
func TestUnknownConsoleKeyIsRefused(t *testing.T) {
	t.Parallel()
	c, f, d, _ := console(t, agents(t)["fence_hmc in sh"])
	d.Params["ssh_options"] = "-o UserKnownHostsFile=/dev/null"
	if _, err := f.Off(t.Context(), d, "node1", nil); !errors.Is(err, fenceagent.ErrUnknown) || !strings.Contains(err.Error(), "Host key verification failed") {
		t.Error(err)
	}
	if got := c.Commands(); len(got) != 0 || c.State("lpar1") != hmc.Running {
		t.Errorf("typed %q", got)
	}
}

// An agent lists a required parameter under both of its names, and either is enough.
func TestObsoleteParameterNamesAreAccepted(t *testing.T) {
	t.Parallel()
	_, f, d, _ := console(t, agents(t)["fence_lpar"])
	d.Params["ipaddr"], d.Params["login"] = d.Params["ip"], d.Params["username"]
	delete(d.Params, "ip")
	delete(d.Params, "username")
	if got := faultsOf(t, f, *d); got != "" {
		t.Error(got)
	}
	delete(d.Params, "login")
	if got := faultsOf(t, f, *d); !strings.Contains(got, "lacks the parameter username") || strings.Contains(got, "parameter login") {
		t.Errorf("without a user: %s", got)
	}
}
