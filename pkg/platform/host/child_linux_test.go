package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Waiting for a child's exit starts no process, and leaves the child to be reaped.
func TestWaitForChildSpawnsNoProcess(t *testing.T) {
	dir := playAIX(t, nil)
	asked := filepath.Join(dir, "asked")
	if err := os.WriteFile(filepath.Join(dir, "ps"), []byte("#!/bin/sh\ntouch "+asked+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/bin/sleep", "0.2")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	Here().AwaitExit(cmd.Process.Pid)
	if err := cmd.Wait(); err != nil {
		t.Errorf("it cannot be reaped: %v", err)
	}
	if _, err := os.Stat(asked); err == nil {
		t.Error("ps was run")
	}
}
