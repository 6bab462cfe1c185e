package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestDroppedQueryIsNoFailureOfUnit(t *testing.T) {
	dir := t.TempDir()
	standIn := filepath.Join(dir, "systemctl")
	const failsOnce = "#!/bin/sh\nmkdir $0.asked 2>/dev/null && exit 1\necho LoadState=loaded\necho ActiveState=active\n"
	if err := os.WriteFile(standIn, []byte(failsOnce), 0o700); err != nil {
		t.Fatal(err)
	}
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), OutputDir: t.TempDir(), CgroupRoot: "none", Node: "n1", BootID: "b"})
	if err != nil {
		t.Fatal(err)
	}
	r := executor.Resource{Kind: executor.KindSystemd, Name: "web", Group: "g", App: &cluster.ApplicationController{Agent: "systemd:web.service"}}
	if res := New(Options{Runner: runner, Systemctl: standIn, Runtime: dir}).Probe(t.Context(), r); res.Status != executor.Running {
		t.Errorf("%+v", res)
	}
}
