package sleep

import (
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAfterAwakeIsOnTimeWithoutPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = time.Second + 3
		var stopped atomic.Bool
		began, due := time.Now(), make(chan time.Time)
		AfterAwake(limit, func() { due <- time.Now() })
		stop := AfterAwake(limit, func() { stopped.Store(true) })
		time.Sleep(limit / 2)
		stop()
		if took := (<-due).Sub(began); took != limit {
			t.Errorf("it was due after %v", took)
		}
		if time.Sleep(limit); stopped.Load() {
			t.Error("it was due although it was stopped")
		}
	})
}

// Fake time has no pauses, so a real process is stopped for longer than the limit.
func TestAfterAwakeDoesNotCountPause(t *testing.T) {
	const limit = 400 * time.Millisecond
	if os.Getenv("PAUSED") != "" {
		began, due := time.Now(), make(chan time.Time)
		AfterAwake(limit, func() { due <- time.Now() })
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		if took := (<-due).Sub(began); took < 2*limit+limit/2 {
			t.Errorf("with a pause of %v it was due after %v", 2*limit, took)
		}
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Stderr = append(os.Environ(), "PAUSED=1"), os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(cmd.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		t.Fatalf("it has not stopped: %v, %v", status, err)
	}
	time.Sleep(2 * limit)
	if err := cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("the pause has counted: %v", err)
	}
}
