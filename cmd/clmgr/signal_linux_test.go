package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

const roleVariable = "CLMGR_TEST_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "clmgr":
		main()
	case "slow clean-up":
		ctx, _ := interrupt.Context()
		interrupt.BeforeExit(func() { fmt.Print("last step") })
		done := interrupt.Protect()
		fmt.Println("ready")
		<-ctx.Done()
		_ = syscall.Kill(os.Getpid(), syscall.SIGINT) // an impatient user
		<-time.After(2500 * time.Millisecond)         // longer than any unprotected command lives
		interrupt.Protect()()
		done()
		fmt.Print("cleaned up, ")
		_, _ = io.ReadAll(os.Stdin)
	default:
		m.Run()
	}
}

// start runs this program in a role. Its input stays open.
func start(t *testing.T, role string, args ...string) (*exec.Cmd, io.Writer, *bufio.Reader) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0], args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), roleVariable+"="+role, "HOLDFAST_SOCKET="+t.TempDir()+"/none"), os.Stderr
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	return cmd, in, bufio.NewReader(out)
}

func wantEndBy(t *testing.T, cmd *exec.Cmd, sig syscall.Signal) {
	err := cmd.Wait()
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != sig && status.ExitStatus() != 128+int(sig) {
		t.Errorf("%v ended with %v, not by %v", cmd.Args[1:], err, sig)
	}
}

func TestCommandThatWaitsForInputEndsAtASignal(t *testing.T) {
	t.Parallel()
	for sig, args := range map[syscall.Signal][]string{syscall.SIGINT: {"simulate", "-"}, syscall.SIGTERM: {"import", "keepalived", "-"}} {
		cmd, in, _ := start(t, "clmgr", args...)
		_, err := in.Write(make([]byte, 17*os.Getpagesize())) // more than a pipe holds, so the command is reading
		if err := errors.Join(err, cmd.Process.Signal(sig)); err != nil {
			t.Error(err)
		}
		wantEndBy(t, cmd, sig)
	}
}

func TestSignalsDoNotCutACleanUpShort(t *testing.T) {
	t.Parallel()
	cmd, _, out := start(t, "slow clean-up")
	_, err := out.ReadString('\n')
	if err := errors.Join(err, cmd.Process.Signal(syscall.SIGTERM)); err != nil {
		t.Error(err)
	}
	if rest, _ := io.ReadAll(out); string(rest) != "cleaned up, last step" {
		t.Errorf("it printed %q", rest)
	}
	wantEndBy(t, cmd, syscall.SIGTERM)
}
