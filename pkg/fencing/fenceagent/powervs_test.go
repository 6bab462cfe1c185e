package fenceagent_test

import (
	"errors"
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/test/fake/powervs"
)

// This runs the real program against a fake IBM Cloud.
func TestFencingOnPowerVirtualServer(t *testing.T) {
	agent := filepath.Join(executortest.ScriptDir(t), "fence_powervs")
	if out, err := exec.Command("go", "build", "-o", agent, "../../../cmd/fence_powervs").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cloud, f := powervs.Start(t), fenceagent.New(executortest.Runner(t, "none"))
	d := cluster.FenceDevice{Name: "cloud", Agent: agent, Nodes: []string{"node1"}, Plugs: map[string]string{"node1": powervs.ID},
		Params: maps.Clone(cloud.Params()), Timeout: 4 * time.Minute, PowerOn: true}
	if faults := f.Faults(t.Context(), []cluster.FenceDevice{d}, "node2"); len(faults) > 0 {
		t.Errorf("%v", faults)
	}
	if proof, err := f.Off(t.Context(), &d, "node1", nil); err != nil || fenceagent.FoundOff(proof) {
		t.Fatal(proof, err)
	}
	if err := f.On(t.Context(), &d, "node1"); err != nil {
		t.Fatal(err)
	}
	cloud.Do(func(s *powervs.State) { s.Looks = -1 })
	d.Params["power_timeout"] = "1"
	if proof, err := f.Off(t.Context(), &d, "node1", nil); !errors.Is(err, fenceagent.ErrUnknown) {
		t.Errorf("a stop that never happens: %q %v", proof, err)
	}
	d.Params["dealy"] = "5"
	if faults := f.Faults(t.Context(), []cluster.FenceDevice{d}, "node2"); len(faults) != 1 || !strings.Contains(faults[0].Text, "dealy") {
		t.Errorf("the check of the device misses a mistyped option: %v", faults)
	}
	delete(d.Params, "dealy")
	d.Plugs = nil
	if faults := f.Faults(t.Context(), []cluster.FenceDevice{d}, "node2"); len(faults) != 1 {
		t.Errorf("without the instance's ID: %v", faults)
	}
}
