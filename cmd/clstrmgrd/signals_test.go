package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestScriptRunsBeforeSIGTERMEndsDaemon(t *testing.T) {
	script := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho $1 >$0.ran\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	ctx, stop := servicesScript(script).untilStopped(slog.Default())
	defer stop()
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	if ran, err := os.ReadFile(script + ".ran"); string(ran) != "daemon-stop\n" {
		t.Errorf("the script ran with %q: %v", ran, err)
	}
}
